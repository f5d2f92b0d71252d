// Body: the element rows of one large collection. They form several tables, each named by a letter.
//
//   row key = body-id table:u8 key
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/event_id.h"
#include "state/keyspace.h"

namespace kvorum::command {

class Body {
 public:
  Body(Keyspace& keys, EventId id);

  EventId id() const { return id_; }
  // The whole key of a row.
  std::string row(char table, std::string_view key) { return std::string(row_key(table, key)); }

  // The value is valid until the next call on the keyspace.
  std::optional<std::string_view> find(char table, std::string_view key);
  // `value` must not point into another row.
  void put(char table, std::string_view key, std::string_view value);
  // The row must exist.
  void erase(char table, std::string_view key);

  // Rows at or after `start` in byte order, until `visit` returns false. `visit` may change rows.
  using Visit = std::function<bool(std::string_view key, std::string_view value)>;
  void for_each(char table, std::string_view start, const Visit& visit);
  // Rows before `end` in descending order; all rows if there is no `end`.
  void for_each_back(char table, std::optional<std::string_view> end, const Visit& visit);

 private:
  std::string_view row_key(char table, std::string_view key);

  Keyspace& keys_;
  const EventId id_;
  std::string row_key_;
  size_t id_bytes_;
};

}  // namespace kvorum::command
