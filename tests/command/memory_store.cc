#include "memory_store.h"

#include <iterator>

#include "base/splitmix64.h"

namespace kvorum::command::testing {

using storage::KeyHeader;
using storage::Record;

class MemoryReader final : public storage::Reader {
 public:
  explicit MemoryReader(MemoryStore& store) : store_(store), view_(store) {}
  storage::View& begin() override {
    CHECK(!store_.in_transaction_);
    return view_;
  }
  void end() override {}

 private:
  MemoryStore& store_;
  MemoryTransaction view_;  // only read
};

namespace {

class MemoryWriter final : public storage::Writer {
 public:
  explicit MemoryWriter(MemoryStore& store) : transaction_(store) {}
  storage::Transaction& begin() override {
    transaction_.begin();
    return transaction_;
  }

 private:
  MemoryTransaction transaction_;
};

// Makes a record that is used after the next access show. Clearing keeps the buffer, and saves
// later accesses from overwriting it again.
void spoil(std::string& value) {
  value.assign(value.size(), '~');
  value.clear();
}

}  // namespace

uint64_t MemoryStore::hash_of_element(std::string_view key, std::string_view value) {
  uint64_t state = std::hash<std::string_view>()(key);
  state = splitmix64(state) + std::hash<std::string_view>()(value);
  return splitmix64(state);
}

std::unique_ptr<storage::Reader> MemoryStore::new_reader() {
  return std::make_unique<MemoryReader>(*this);
}

std::unique_ptr<storage::Writer> MemoryStore::new_writer() {
  return std::make_unique<MemoryWriter>(*this);
}

void MemoryStore::set_row(const std::string& key, std::optional<Row> row) {
  const auto old = rows_.find(key);
  if (old != rows_.end()) {
    created_.erase({old->second.header.created, key});
    deadlines_.erase({old->second.header.deadline, key});
    rows_.erase(old);
  }
  if (row) {
    created_.insert({row->header.created, key});
    if (row->header.deadline != 0) deadlines_.insert({row->header.deadline, key});
    rows_.emplace(key, std::move(*row));
  }
  state_.key_count = rows_.size();
  state_.expiring_count = deadlines_.size();
}

void MemoryStore::set_element(const std::string& key, std::optional<std::string> value) {
  const auto old = elements_.find(key);
  if (old != elements_.end()) {
    elements_hash_ -= hash_of_element(key, old->second);
    elements_.erase(old);
  }
  if (!value) return;
  elements_hash_ += hash_of_element(key, *value);
  elements_.emplace(key, std::move(*value));
}

void MemoryTransaction::begin() {
  CHECK(!store_.in_transaction_);
  store_.in_transaction_ = true;
  undo_.clear();
  undo_elements_.clear();
  appended_.clear();
  trimmed_.clear();
  state_before_ = store_.state_;
  active_ = true;
  failed_ = false;
}

std::optional<Record> MemoryTransaction::get(std::string_view key) {
  if (!step()) return std::nullopt;
  const auto row = store_.rows_.find(key);
  if (row == store_.rows_.end()) return std::nullopt;
  value_ = row->second.value;
  return Record{row->second.header, value_};
}

std::optional<KeyHeader> MemoryTransaction::header(std::string_view key) {
  const std::optional<Record> record = get(key);
  if (!record) return std::nullopt;
  const KeyHeader header = record->header;
  spoil(value_);
  return header;
}

void MemoryTransaction::for_each(std::string_view prefix, const Visit& visit) {
  for (auto row = store_.rows_.lower_bound(prefix); row != store_.rows_.end(); ++row) {
    if (!row->first.starts_with(prefix) || !step()) return;
    if (!visit(row->first, Record{row->second.header, row->second.value})) return;
  }
}

void MemoryTransaction::for_each_from(std::string_view start, const Visit& visit) {
  for (auto row = store_.rows_.lower_bound(start); row != store_.rows_.end(); ++row) {
    if (!visit(row->first, Record{row->second.header, row->second.value})) return;
  }
}

void MemoryTransaction::for_each_created_before(std::optional<EventId> before,
                                                const VisitCreated& visit) {
  auto row = before ? store_.created_.lower_bound({*before, ""}) : store_.created_.end();
  while (row != store_.created_.begin()) {
    --row;
    if (!step() || !visit(row->first, row->second)) return;
  }
}

void MemoryTransaction::for_each_due(UnixMillis now, const VisitDue& visit) {
  for (const auto& [deadline, key] : store_.deadlines_) {
    if (deadline > now || !step() || !visit(deadline, key)) return;
  }
}

UnixMillis MemoryTransaction::first_deadline() {
  return !step() || store_.deadlines_.empty() ? 0 : store_.deadlines_.begin()->first;
}

std::optional<std::string> MemoryTransaction::random_key(uint64_t random) {
  if (!step() || store_.rows_.empty()) return std::nullopt;
  return std::next(store_.rows_.begin(), static_cast<std::ptrdiff_t>(random % store_.rows_.size()))
      ->first;
}

std::optional<std::string_view> MemoryTransaction::element(std::string_view key) {
  if (!step()) return std::nullopt;
  const auto row = store_.elements_.find(key);
  if (row == store_.elements_.end()) return std::nullopt;
  value_ = row->second;
  return value_;
}

bool MemoryTransaction::show_element(const VisitElement& visit, const std::string& key,
                                     const std::string& value) {
  const std::string copies[] = {key, value};  // the visitor may remove the row
  return visit(copies[0], copies[1]);
}

void MemoryTransaction::for_each_element(std::string_view start, const VisitElement& visit) {
  std::string at(start);
  for (;;) {
    const auto row = store_.elements_.lower_bound(at);
    if (row == store_.elements_.end() || !step()) return;
    at = row->first + '\0';
    if (!show_element(visit, row->first, row->second)) return;
  }
}

void MemoryTransaction::for_each_element_back(std::string_view end, const VisitElement& visit) {
  std::string at(end);
  for (;;) {
    auto row = store_.elements_.lower_bound(at);
    if (row == store_.elements_.begin() || !step()) return;
    --row;
    at = row->first;
    if (!show_element(visit, row->first, row->second)) return;
  }
}

bool MemoryTransaction::show(const VisitHistory& visit, EventId first, const std::string& row) {
  // Allocated with its exact size, so that sanitizers find reads beyond it.
  const std::vector<char> copy(row.begin(), row.end());
  return visit(first, {copy.data(), copy.size()});
}

// Like the real store, only looks at rows from `oldest` on.
void MemoryTransaction::for_each_history(EventId after, const VisitHistory& visit) {
  const EventId oldest = store_.state_.history.oldest;
  if (failed_ || oldest == EventId{}) return;
  auto row = store_.history_.find(oldest);
  CHECK(row != store_.history_.end());
  // The last row that does not begin after the event that follows `after`.
  for (auto next = std::next(row); next != store_.history_.end(); ++next) {
    if (next->first > after.next()) break;
    row = next;
  }
  for (; row != store_.history_.end(); ++row) {
    if (!step() || !show(visit, row->first, row->second)) return;
  }
}

void MemoryTransaction::for_each_history_back(EventId before, const VisitHistory& visit) {
  const EventId oldest = store_.state_.history.oldest;
  if (failed_ || oldest == EventId{}) return;
  auto row = store_.history_.lower_bound(before);
  while (row != store_.history_.begin() && (--row)->first >= oldest) {
    if (!step() || !show(visit, row->first, row->second)) return;
  }
}

void MemoryTransaction::trim_history(const VisitHistory& visit) {
  if (failed_ || store_.state_.history.oldest == EventId{}) return;
  auto row = store_.history_.find(store_.state_.history.oldest);
  CHECK(row != store_.history_.end());
  while (row != store_.history_.end() && show(visit, row->first, row->second) && step()) {
    trimmed_.insert(store_.history_.extract(row++));
  }
}

void MemoryTransaction::put(std::string_view key, const KeyHeader& header, std::string_view value) {
  if (step()) change(key, MemoryStore::Row{header, std::string(value)});
}

size_t MemoryTransaction::put_header(std::string_view key, const KeyHeader& header) {
  if (!step()) return 0;
  const auto row = store_.rows_.find(key);
  CHECK(row != store_.rows_.end());
  const size_t size = row->second.value.size();
  change(key, MemoryStore::Row{header, row->second.value});
  return size;
}

bool MemoryTransaction::erase(std::string_view key) {
  if (!step() || !store_.rows_.contains(key)) return false;
  change(key, std::nullopt);
  return true;
}

void MemoryTransaction::erase_all() {
  if (!step()) return;
  while (!store_.rows_.empty()) change(store_.rows_.begin()->first, std::nullopt);
  while (!store_.elements_.empty()) change_element(store_.elements_.begin()->first, std::nullopt);
}

void MemoryTransaction::put_element(std::string_view key, std::string_view value) {
  CHECK(!key.empty());
  if (step()) change_element(key, std::string(value));
}

void MemoryTransaction::erase_element(std::string_view key) {
  if (!step()) return;
  CHECK(store_.elements_.contains(key));
  change_element(key, std::nullopt);
}

void MemoryTransaction::set_applied(raft::EntryId applied, UnixMillis stamp, uint64_t revision) {
  store_.state_.applied = applied;
  store_.state_.items_done = 0;
  store_.state_.stamp = stamp;
  store_.state_.revision = revision;
}

void MemoryTransaction::set_partly_applied(uint64_t items, uint64_t revision) {
  store_.state_.items_done = items;
  store_.state_.revision = revision;
}

void MemoryTransaction::set_configuration(const raft::Configuration& configuration) {
  store_.state_.set_configuration(configuration);
}

void MemoryTransaction::append_history(EventId first, std::string_view row) {
  if (!step()) return;
  CHECK(store_.history_.empty() || store_.history_.rbegin()->first < first);
  store_.history_.emplace(first, row);
  appended_.push_back(first);
}

bool MemoryTransaction::commit() {
  if (!step()) {
    rollback();
    return false;
  }
  active_ = store_.in_transaction_ = false;
  return true;
}

void MemoryTransaction::rollback() {
  for (const auto& [key, row] : undo_) store_.set_row(key, row);
  if (store_.keeps_elements_) undo_elements_.clear();
  for (const auto& [key, value] : undo_elements_) store_.set_element(key, value);
  store_.history_.merge(trimmed_);
  for (EventId first : appended_) store_.history_.erase(first);
  if (store_.keeps_items_done_) state_before_.items_done = store_.state_.items_done;
  store_.state_ = state_before_;
  active_ = store_.in_transaction_ = false;
}

bool MemoryTransaction::step() {
  spoil(value_);
  if (active_ && !failed_ && store_.fails_) failed_ = store_.fails_();
  return !failed_;
}

void MemoryTransaction::change_element(std::string_view key, std::optional<std::string> value) {
  CHECK(active_);
  const std::string name(key);
  const auto old = store_.elements_.find(name);
  undo_elements_.try_emplace(
      name, old == store_.elements_.end() ? std::nullopt : std::optional<std::string>(old->second));
  store_.set_element(name, std::move(value));
}

void MemoryTransaction::change(std::string_view key, std::optional<MemoryStore::Row> row) {
  CHECK(active_);
  const std::string name(key);
  const auto old = store_.rows_.find(name);
  undo_.try_emplace(name, old == store_.rows_.end() ? std::nullopt
                                                    : std::optional<MemoryStore::Row>(old->second));
  store_.set_row(name, std::move(row));
}

}  // namespace kvorum::command::testing
