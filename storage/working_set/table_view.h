// TableView: a View in terms of the five tables (store_format.h), for readers and transactions.
// `Rows` derives from it and has:
//   find(table, key), walk(table, step, bound, each, prefix)    as Draft has them
//   root(table), expect(table, keys), random_stored_key()
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/check.h"
#include "base/damage.h"
#include "base/splitmix64.h"
#include "storage/store/store.h"
#include "storage/store/store_format.h"
#include "storage/working_set/tree_cursor.h"
#include "storage/working_set/tree_ranks.h"

namespace kvorum::storage {

inline Record record_in(std::string_view row) {
  Record record;
  if (!decode_record(row, record)) [[unlikely]] {
    die("the store holds a value that is not one, so its files are damaged. {}", kDamageAdvice);
  }
  return record;
}

template <class Interface, class Rows>
class TableView : public Interface {
 public:
  std::optional<Record> get(std::string_view key) final {
    const std::optional<std::string_view> row = self().find(Table::kKeys, key);
    return row ? std::optional(record_in(*row)) : std::nullopt;
  }
  std::optional<KeyHeader> header(std::string_view key) final {
    const std::optional<std::string_view> row = self().find(Table::kKeys, key);
    return row ? std::optional(record_in(*row).header) : std::nullopt;
  }

  void for_each(std::string_view prefix, const View::Visit& visit) final {
    const std::string start(prefix);
    for_each_from(start, [&](std::string_view key, const Record& record) {
      return key.starts_with(start) && visit(key, record);
    });
  }
  void for_each_from(std::string_view start, const View::Visit& visit) final {
    self().walk(
        Table::kKeys, Direction::kForward, start,
        [&](std::string_view key, std::string_view row) { return visit(key, record_in(row)); });
  }

  void for_each_created_before(std::optional<EventId> before,
                               const View::VisitCreated& visit) final {
    std::string end;
    if (before) make_event_key(*before, end);
    self().walk(Table::kCreated, Direction::kBackward, end,
                [&](std::string_view key, std::string_view) {
                  CHECK(key.size() >= kCreatedPrefixBytes);
                  return visit(event_of(key), key.substr(kCreatedPrefixBytes));
                });
  }

  void for_each_due(UnixMillis now, const View::VisitDue& visit) final {
    if (this->applied_state().expiring_count == 0) return;
    self().walk(Table::kDeadlines, Direction::kForward, {},
                [&](std::string_view key, std::string_view) {
                  CHECK(key.size() >= kDeadlinePrefixBytes);
                  const UnixMillis deadline = get_u64_be(key.data());
                  return deadline <= now && visit(deadline, key.substr(kDeadlinePrefixBytes));
                });
  }
  UnixMillis first_deadline() final {
    UnixMillis first = 0;
    for_each_due(~UnixMillis{0}, [&first](UnixMillis deadline, std::string_view) {
      first = deadline;
      return false;
    });
    return first;
  }

  std::optional<std::string> random_key(uint64_t random) final;

  // Walks never begin before the oldest row: the engine may still have to skip removed ones there.
  void for_each_history(EventId after, const View::VisitHistory& visit) final;
  void for_each_history_back(EventId before, const View::VisitHistory& visit) final {
    const EventId oldest = this->applied_state().history.oldest;
    if (oldest == EventId{} || before <= oldest) return;
    walk_history(Direction::kBackward, before, [&](EventId first, std::string_view row) {
      return visit(first, row) && first > oldest;
    });
  }

  void expect_keys(std::span<const std::string_view> keys) final {
    self().expect(Table::kKeys, keys);
  }
  void expect_elements(std::span<const std::string_view> keys) final {
    self().expect(Table::kElements, keys);
  }

  std::optional<std::string_view> element(std::string_view key) final {
    return self().find(Table::kElements, key);
  }
  void for_each_element(std::string_view start, const View::VisitElement& visit) final {
    self().walk(Table::kElements, Direction::kForward, start, visit);
  }
  void for_each_element_back(std::string_view end, const View::VisitElement& visit) final {
    CHECK(!end.empty());
    self().walk(Table::kElements, Direction::kBackward, end, visit);
  }
  void for_each_element_of(std::string_view prefix, std::string_view start,
                           const View::VisitElement& visit) final {
    self().walk(Table::kElements, Direction::kForward, start, visit, prefix);
  }
  void for_each_element_back_of(std::string_view prefix, std::string_view end,
                                const View::VisitElement& visit) final {
    self().walk(Table::kElements, Direction::kBackward, end, visit, prefix);
  }
  std::optional<uint64_t> count_elements_in_memory(std::string_view start,
                                                   std::string_view end) final {
    return count_rows(self().root(Table::kElements), start, end);
  }
  std::optional<std::string> element_after_in_memory(std::string_view start,
                                                     uint64_t skipped) final {
    const Row* const row = row_after(self().root(Table::kElements), start, skipped);
    return row != nullptr ? std::optional<std::string>(row->key()) : std::nullopt;
  }

 protected:
  void walk_history(Direction direction, EventId bound, const View::VisitHistory& visit) {
    std::string key;
    make_event_key(bound, key);
    self().walk(Table::kHistory, direction, key, [&](std::string_view first, std::string_view row) {
      CHECK(first.size() == kHistoryKeyBytes);
      return visit(event_of(first), row);
    });
  }

 private:
  Rows& self() { return static_cast<Rows&>(*this); }
};

// Draws from memory as often as a key is there. The engine draws a page first, so a few steps from
// its key make up for pages that hold different numbers of keys.
template <class Interface, class Rows>
std::optional<std::string> TableView<Interface, Rows>::random_key(uint64_t random) {
  constexpr uint64_t kStepsMax = 16;
  const uint64_t keys = this->applied_state().key_count;
  if (keys == 0) return std::nullopt;
  std::string start;
  uint64_t steps = 1;
  if (splitmix64(random) % keys < self().root(Table::kKeys).rows) {
    const TreeEntry drawn = random_entry(self().root(Table::kKeys), random);
    if (drawn.row != nullptr) start = drawn.row->key();
    if (drawn.row != nullptr && !drawn.marker) return start;
  } else {
    start = self().random_stored_key().value_or("");
    steps += splitmix64(random) % kStepsMax;
  }
  std::optional<std::string> chosen;
  for (int round = 0; round < 2 && steps > 0; ++round, start.clear()) {
    for_each_from(start, [&](std::string_view key, const Record&) {
      chosen = key;
      return --steps > 0;
    });
  }
  return chosen;
}

template <class Interface, class Rows>
void TableView<Interface, Rows>::for_each_history(EventId after, const View::VisitHistory& visit) {
  EventId start = this->applied_state().history.oldest;
  if (start == EventId{}) return;
  if (const EventId wanted = after.next(); wanted > start) {
    walk_history(Direction::kBackward, wanted.next(), [&start](EventId first, std::string_view) {
      start = first;
      return false;
    });
  }
  walk_history(Direction::kForward, start, visit);
}

}  // namespace kvorum::storage
