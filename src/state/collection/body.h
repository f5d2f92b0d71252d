// Body: the element rows of one large collection. They form several tables, each named by a letter.
//
//   row key = body-id table:u8 key
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>

#include "base/event_id.h"
#include "base/function_ref.h"
#include "base/joined.h"
#include "state/keyspace.h"

namespace kvorum::command {

class Body {
 public:
  Body(Keyspace& keys, EventId id);

  EventId id() const { return id_; }
  SizeLimits size_limits() const { return keys_.size_limits(); }
  // The whole key of a row.
  Joined row_key(char table, std::string_view key) const {
    return Joined(id_bytes_, NumberBytes::u8(table), key);
  }
  std::string row(char table, std::string_view key) { return std::string(row_key(table, key)); }

  // The value is valid until the next call on the keyspace.
  std::optional<std::string_view> find(char table, std::string_view key);
  // `value` must not point into another row.
  void put(char table, std::string_view key, std::string_view value);
  // The row must exist.
  void erase(char table, std::string_view key);

  // The rows from `first` to `last`. They count as `rows` whose keys have `bytes` together.
  void erase_range(char table, std::string_view first, std::string_view last, uint64_t rows,
                   uint64_t bytes);

  // Rows at or after `start` in byte order, until `visit` returns false. `visit` may change rows.
  using Visit = FunctionRef<bool(std::string_view key, std::string_view value)>;
  void for_each(char table, std::string_view start, const Visit& visit);
  // Rows before `end` in descending order; all rows if there is no `end`.
  void for_each_back(char table, std::optional<std::string_view> end, const Visit& visit);
  // The number of rows from `start` on and before `end`.
  uint64_t count(char table, std::string_view start, std::string_view end);
  // The key of the row that follows `skipped` others, counted from `start` on.
  std::optional<std::string> key_after(char table, std::string_view start, uint64_t skipped);
  // The same two, if memory can tell at once. They count as no reads; see storage::View.
  std::optional<uint64_t> count_in_memory(char table, std::string_view start, std::string_view end);
  std::optional<std::string> key_after_in_memory(char table, std::string_view start,
                                                 uint64_t skipped);
  // What scripts are charged for.
  RowReads& reads() { return keys_.script().reads; }

 private:
  std::optional<std::string> own_key(char table, std::optional<std::string> row) const;

  Keyspace& keys_;
  const EventId id_;
  std::string id_bytes_;
};

// Rows that are about to be used; see storage::View::expect_elements(). Only the first few count.
class ExpectedRows {
 public:
  void add(std::string_view row) {
    if (count_ == rows_.size()) return;
    rows_[count_] = {bytes_[count_].data(), row.copy(bytes_[count_].data(), kBytesMax)};
    ++count_;
  }
  void fetch(Keyspace& keys) { keys.view().expect_elements(std::span(rows_).first(count_)); }

 private:
  static constexpr size_t kBytesMax = 48;  // enough to tell where a row is

  std::array<std::array<char, kBytesMax>, storage::View::kExpectedMax> bytes_;
  std::array<std::string_view, storage::View::kExpectedMax> rows_;
  size_t count_ = 0;
};

}  // namespace kvorum::command
