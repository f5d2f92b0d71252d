// What the files of set commands share.
#pragma once

#include <optional>
#include <string_view>

#include "command/families.h"
#include "state/collection/set.h"

namespace kvorum::command {

// The set at a key, which is empty if there is no such key. nullopt: an error reply was written.
std::optional<Elements> find_set(Keyspace& keys, std::string_view key, ReplyWriter& reply);
std::optional<SetEdit> open_set(Keyspace& keys, std::string_view key, ReplyWriter& reply);

}  // namespace kvorum::command
