// Body: the element rows of one large collection. They form several tables, each named by a letter.
//
//   row key = body-id table:u8 key
#pragma once

#include <array>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/event_id.h"
#include "base/joined.h"
#include "base/short_bytes.h"
#include "state/collection/stored.h"
#include "state/keyspace.h"

namespace kvorum::command {

class Body {
 public:
  Body(Keyspace& keys, EventId id) : keys_(keys), id_(id), id_bytes_(body_id_bytes(id)) {}

  EventId id() const { return id_; }
  SizeLimits size_limits() const { return keys_.size_limits(); }
  Keyspace& keys() { return keys_; }
  // The whole key of a row, whose key in the table may have several parts.
  template <class... Parts>
  Joined row_key(char table, const Parts&... key) const {
    return Joined(id_bytes_, NumberBytes::u8(table), key...);
  }
  std::string_view after_id(std::string_view row) const { return row.substr(id_bytes_.size()); }
  std::string row(char table, std::string_view key) { return std::string(row_key(table, key)); }

  // The value is valid until the next call on the keyspace.
  std::optional<std::string_view> find(char table, std::string_view key);
  // The same for a result of row_key().
  std::optional<std::string_view> find_row(std::string_view row);
  // `value` must not point into another row.
  void put(char table, std::string_view key, std::string_view value);
  // The row must exist.
  void erase(char table, std::string_view key);

  // The rows from `first` to `last`. They count as `rows` whose keys have `bytes` together.
  void erase_range(char table, std::string_view first, std::string_view last, uint64_t rows,
                   uint64_t bytes);

  // Calls `visit(key, value)` for the rows at or after `start` in byte order, until it returns
  // false. It may change rows.
  template <class Visit>
  void for_each(char table, std::string_view start, const Visit& visit) {
    const Joined from = row_key(table, start);
    const Walk<Visit> walk(*this, from, visit);
    keys_.view().for_each_element_of(walk.prefix(), from, std::cref(walk));
  }
  // Rows before `end` in descending order; all rows if there is no `end`.
  template <class Visit>
  void for_each_back(char table, std::optional<std::string_view> end, const Visit& visit) {
    const Joined first = row_key(table);
    const Joined until = end ? row_key(table, *end) : row_key(static_cast<char>(table + 1));
    const Walk<Visit> walk(*this, first, visit);
    keys_.view().for_each_element_back_of(walk.prefix(), until, std::cref(walk));
  }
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
  // Passes on the rows of one table, and counts them.
  template <class Visit>
  class Walk {
   public:
    // `row` is one of that table.
    Walk(Body& body, std::string_view row, const Visit& visit)
        : reads_(body.reads()),
          prefix_(row.substr(0, body.id_bytes_.size() + 1)),
          prefix_word_(leading_word(prefix_)),
          visit_(visit) {
      ++reads_.lookups;
    }
    std::string_view prefix() const { return prefix_; }
    bool operator()(std::string_view key, std::string_view value) const {
      if (!is_own(key)) return false;
      ++reads_.walked;
      reads_.row_bytes += key.size() + value.size();
      key.remove_prefix(prefix_.size());
      return visit_(key, value);
    }

   private:
    bool is_own(std::string_view key) const {
      constexpr size_t kWord = sizeof(uint64_t);
      if (key.size() < kWord || prefix_.size() > kWord) return key.starts_with(prefix_);
      return (get_u64_be(key.data()) ^ prefix_word_) >> 8 * (kWord - prefix_.size()) == 0;
    }

    RowReads& reads_;
    const std::string_view prefix_;
    const uint64_t prefix_word_;
    const Visit& visit_;
  };

  std::optional<std::string> own_key(char table, std::optional<std::string> row) const;

  Keyspace& keys_;
  const EventId id_;
  const NumberBytes id_bytes_;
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
