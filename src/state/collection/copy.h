// Copies the value of a collection's key for another key.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "resp/reply_writer.h"
#include "state/keyspace.h"

namespace kvorum::command {

// The rows of a large collection get a new body. nullopt: it exceeds the limit of BulkChange, and
// the error reply was written.
std::optional<std::string> copy_collection(Keyspace& keys, std::string_view stored,
                                           resp::ReplyWriter& reply);

}  // namespace kvorum::command
