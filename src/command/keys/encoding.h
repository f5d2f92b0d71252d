// What OBJECT ENCODING returns: how Redis 7.4 would keep a new value with its default options.
#pragma once

#include <string_view>

#include "state/keyspace.h"
#include "storage/store/store.h"

namespace kvorum::command {

std::string_view redis_encoding(Keyspace& keys, const storage::Record& record);

}  // namespace kvorum::command
