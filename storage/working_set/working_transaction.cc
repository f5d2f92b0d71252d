#include "storage/working_set/working_transaction.h"

#include <array>
#include <utility>

#include "base/check.h"

namespace kvorum::storage {

WorkingTransaction::~WorkingTransaction() {
  if (active_) rollback();
}

Transaction& WorkingTransaction::begin() {
  CHECK(!active_, "one transaction at a time");
  set_.begin();
  active_ = true;
  brief_ = false;
  state_ = set_.versions_.newest().state;
  return *this;
}

Transaction& WorkingTransaction::begin_brief() {
  begin();
  brief_ = true;
  set_.versions_.withdraw_newest();
  return *this;
}

bool WorkingTransaction::commit() {
  CHECK(active_);
  active_ = false;
  set_.commit(state_);
  return true;
}

void WorkingTransaction::rollback() {
  CHECK(active_ && !brief_, "a brief transaction must be committed");
  active_ = false;
  state_ = set_.versions_.newest().state;
  set_.roll_back();
}

void WorkingTransaction::expect(Table table, std::span<const std::string_view> keys) {
  prefetch_entries(root(table), keys);
  // Elements may be so large that memory has no room for several of their pages.
  if (table != Table::kKeys || !set_.options_.fetch) return;
  // While everything is found in memory, the keys are not searched a second time.
  if (std::exchange(loads_seen_, draft_.loads()) == draft_.loads()) return;
  std::array<std::string_view, kExpectedMax> missing;
  size_t count = 0;
  for (const std::string_view key : keys) {
    if (count < missing.size() && !find_entry(root(table), key).known) missing[count++] = key;
  }
  if (count > 0) set_.options_.fetch(std::span(missing).first(count));
}

void WorkingTransaction::put(std::string_view key, const KeyHeader& header,
                             std::string_view value) {
  const std::optional<Record> old = get(key);
  put_record(key, old ? &old->header : nullptr, header, value);
}

size_t WorkingTransaction::put_header(std::string_view key, const KeyHeader& header) {
  const std::optional<Record> old = get(key);
  CHECK(old.has_value(), "a header is only changed on a key that exists");
  put_record(key, &old->header, header, old->value);
  return old->value.size();
}

void WorkingTransaction::put_record(std::string_view key, const KeyHeader* old,
                                    const KeyHeader& header, std::string_view value) {
  std::array<char, kHeaderBytesMax> bytes{};
  const size_t size = encode_header(header, bytes.data());
  draft_.put(Table::kKeys, key, {bytes.data(), size}, value, old == nullptr);
  update_indexes(key, old, &header);
  draft_.settle();
}

bool WorkingTransaction::erase(std::string_view key) {
  const std::optional<KeyHeader> old = header(key);
  if (!old) return false;
  draft_.erase(Table::kKeys, key);
  update_indexes(key, &*old, nullptr);
  draft_.settle();
  return true;
}

void WorkingTransaction::update_indexes(std::string_view key, const KeyHeader* old,
                                        const KeyHeader* now) {
  if (old == nullptr || now == nullptr || old->created != now->created) {
    for (const KeyHeader* header : {old, now}) {
      if (header == nullptr) continue;
      make_created_key(header->created, key, index_key_);
      set_index_row(Table::kCreated, header == now);
      header == now ? ++state_.key_count : --state_.key_count;
    }
  }
  const UnixMillis before = old != nullptr ? old->deadline : 0;
  const UnixMillis after = now != nullptr ? now->deadline : 0;
  if (before == after) return;
  for (const UnixMillis deadline : {before, after}) {
    if (deadline == 0) continue;
    make_deadline_key(deadline, key, index_key_);
    set_index_row(Table::kDeadlines, deadline == after);
    deadline == after ? ++state_.expiring_count : --state_.expiring_count;
  }
}

void WorkingTransaction::set_index_row(Table table, bool present) {
  if (present) return draft_.put(table, index_key_, {}, {}, true);
  CHECK(draft_.erase(table, index_key_), "the indexes do not match the keys");
}

void WorkingTransaction::erase_all() {
  draft_.erase_all();
  draft_.settle();
  state_.key_count = 0;
  state_.expiring_count = 0;
}

void WorkingTransaction::put_element(std::string_view key, std::string_view value) {
  draft_.put(Table::kElements, key, {}, value, false);
  draft_.settle();
}

void WorkingTransaction::put_elements(std::span<const ElementRow> ascending) {
  draft_.put_ascending(Table::kElements, ascending);
  draft_.settle();
}

void WorkingTransaction::erase_element(std::string_view key) {
  draft_.erase(Table::kElements, key);
  draft_.settle();
}

void WorkingTransaction::erase_elements(std::string_view first, std::string_view last) {
  draft_.erase_range(Table::kElements, first, last);
  draft_.settle();
}

void WorkingTransaction::append_history(EventId first, std::string_view row) {
  make_event_key(first, index_key_);
  draft_.put(Table::kHistory, index_key_, {}, row, true);
}

void WorkingTransaction::trim_history(const VisitHistory& visit) {
  const EventId oldest = state_.history.oldest;
  if (oldest == EventId{}) return;
  make_event_key(oldest, index_key_);
  CHECK(find(Table::kHistory, index_key_), "the history has no row of event {}", oldest);
  walk_history(Direction::kForward, oldest, [&](EventId first, std::string_view row) {
    if (!visit(first, row)) return false;
    make_event_key(first, index_key_);
    return draft_.erase(Table::kHistory, index_key_);
  });
  draft_.settle();
}

void WorkingTransaction::set_applied(raft::EntryId applied, UnixMillis stamp, uint64_t revision) {
  state_.applied = applied;
  state_.items_done = 0;
  state_.stamp = stamp;
  state_.revision = revision;
}

void WorkingTransaction::set_partly_applied(uint64_t items, uint64_t revision) {
  state_.items_done = items;
  state_.revision = revision;
}

}  // namespace kvorum::storage
