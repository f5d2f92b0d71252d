// What the files of hash commands share.
#pragma once

#include <optional>
#include <string_view>

#include "command/families.h"
#include "state/collection/hash.h"

namespace kvorum::command {

// The hash at a key, which is empty if there is no such key. nullopt: an error reply was written.
std::optional<Hash> find_hash(Keyspace& keys, std::string_view key, ReplyWriter& reply);
std::optional<HashEdit> open_hash(Keyspace& keys, std::string_view key, ReplyWriter& reply);

void write_field_value(const std::optional<HashField>& field, ReplyWriter& reply);

}  // namespace kvorum::command
