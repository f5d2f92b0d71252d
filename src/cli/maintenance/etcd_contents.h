// Describes the keys and the logged commands of etcd's API for people. Any thread.
#pragma once

#include <string>
#include <string_view>

#include "storage/store/store.h"

namespace kvorum::maintenance {

// Ends a sentence about the other keys: ", and 3 etcd keys at etcd revision 7". Empty if no etcd
// key was ever written.
std::string and_etcd_state(storage::View& view);
void print_etcd_keys(storage::View& view);

// `name` is that of a command in etcd/commands.h.
std::string etcd_command_text(std::string_view name, std::string_view argument);

}  // namespace kvorum::maintenance
