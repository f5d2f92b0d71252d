// Contents: the value and deadline of a key on either side, and how two of them are compared.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "rdb/value.h"

namespace kvorum::import::redis {

struct Contents {
  // Empty unless the value is a string.
  std::string_view text() const {
    const auto* string = value ? std::get_if<rdb::String>(&*value) : nullptr;
    return string != nullptr ? *string : std::string_view();
  }

  std::optional<rdb::Value> value{};  // nothing if the key is missing or unreadable
  uint64_t deadline = 0;              // in Unix milliseconds; 0: none
  std::string problem{};              // why it is unreadable
};

// How messages name a key.
std::string key_label(uint64_t db, std::string_view key);

// Describes how they differ; empty if they do not. Keys and fields that expire by `now` count as
// missing, and the deadlines of the keys may be `tolerance_ms` apart.
std::string difference(Contents source, Contents target, uint64_t now, uint64_t tolerance_ms);

}  // namespace kvorum::import::redis
