#include "storage/store/store_writer.h"

#include <utility>

#include "base/check.h"

namespace kvorum::storage {
namespace {

// A row buffer that has grown beyond this is freed after the transaction.
constexpr size_t kRowBytesKept = size_t{1} << 20;
// What the engine keeps in memory about a removed row, besides the row.
constexpr uint64_t kRemovalOverheadBytes = 64;
constexpr uint64_t kMoreThanAnyCache = uint64_t{1} << 42;

}  // namespace

StoreTransaction::Handles::Handles(WtConnection& connection, ViewOwner& owner)
    : connection(connection),
      session(connection),
      reads(session, owner),
      // With overwrite=false, a duplicate or missing index row is detected immediately.
      created(session.open_cursor(kCreatedUri, "overwrite=false")) {}

StoreTransaction::~StoreTransaction() {
  if (active_) rollback();
}

void StoreTransaction::begin() {
  CHECK(!active_, "one transaction at a time");
  if (handles_.enter(*this)) load_state();
  handles_->session.begin();
  active_ = true;
  failed_ = false;
}

void StoreTransaction::load_state() {
  do {
    failed_ = false;
    handles_->session.begin();
    state_ = handles_->reads.applied_state();
    handles_->session.rollback();
  } while (failed_);
  committed_ = state_;
  known_.clear();
  finish();
}

bool StoreTransaction::done(int code, std::string_view operation) {
  if (code == 0) [[likely]]
    return true;
  if (!wt_retryable(code)) wt_fatal(code, operation);
  failed_ = true;
  return false;
}

bool StoreTransaction::locate(std::string_view key) {
  if (located_ && located_key_ == key) return true;
  leave_row();
  if (failed_) return false;
  const auto kept = rows_.empty() ? rows_.end() : rows_.find(key);
  if (kept != rows_.end()) {
    row_.swap(kept->second);
    rows_.erase(kept);
    CHECK(decode_record(row_, found_));
    present_ = stored_ = unsaved_ = repeated_ = true;
    positioned_ = false;
  } else {
    present_ = stored_ = positioned_ = handles_->reads.find(key, found_);
    if (failed_) return false;
    repeated_ = present_ && found_.header.modified.revision > committed_.revision;
  }
  located_key_.assign(key);
  located_ = true;
  return true;
}

std::optional<Record> StoreTransaction::get(std::string_view key) {
  if (failed_ || !locate(key) || !present_) return std::nullopt;
  return found_;
}

std::optional<KeyHeader> StoreTransaction::header(std::string_view key) {
  if (failed_ || !locate(key) || !present_) return std::nullopt;
  return found_.header;
}

// The walk must find what `visit` changes.
void StoreTransaction::for_each(std::string_view prefix, const Visit& visit) {
  save_rows();
  if (failed_) return;
  handles_->reads.for_each(prefix, [&](std::string_view key, const Record& record) {
    const bool more = visit(key, record);
    save_rows();
    return more;
  });
}

void StoreTransaction::for_each_from(std::string_view start, const Visit& visit) {
  save_rows();
  if (failed_) return;
  handles_->reads.for_each_from(start, [&](std::string_view key, const Record& record) {
    const bool more = visit(key, record);
    save_rows();
    return more;
  });
}

void StoreTransaction::for_each_created_before(std::optional<EventId> before,
                                               const VisitCreated& visit) {
  if (!failed_) handles_->reads.for_each_created_before(before, visit);
}

void StoreTransaction::for_each_due(UnixMillis now, const VisitDue& visit) {
  if (!failed_) handles_->reads.for_each_due(now, visit);
}

UnixMillis StoreTransaction::first_deadline() {
  return failed_ ? 0 : handles_->reads.first_deadline();
}

std::optional<std::string> StoreTransaction::random_key(uint64_t random) {
  save_rows();
  if (failed_) return std::nullopt;
  return handles_->reads.random_key(random);
}

void StoreTransaction::for_each_history(EventId after, const VisitHistory& visit) {
  if (!failed_) handles_->reads.for_each_history(state_.history.oldest, after, visit);
}

void StoreTransaction::for_each_history_back(EventId before, const VisitHistory& visit) {
  if (!failed_) handles_->reads.for_each_history_back(state_.history.oldest, before, visit);
}

void StoreTransaction::compose_row(const KeyHeader& header, std::string_view value) {
  char bytes[kHeaderBytesMax];
  size_t size = encode_header(header, bytes);
  next_row_.clear();
  next_row_.reserve(size + value.size());
  next_row_.append(bytes, size);
  next_row_.append(value);
}

void StoreTransaction::put(std::string_view key, const KeyHeader& header, std::string_view value) {
  if (failed_) return;
  // This comes first, because `value` may be what get() just returned.
  compose_row(header, value);
  if (locate(key)) replace_row(key, header);
}

size_t StoreTransaction::put_header(std::string_view key, const KeyHeader& header) {
  if (failed_ || !locate(key)) return 0;
  CHECK(present_, "a header is only changed on a key that exists");
  const size_t size = found_.value.size();
  compose_row(header, found_.value);
  replace_row(key, header);
  return size;
}

void StoreTransaction::replace_row(std::string_view key, const KeyHeader& header) {
  changes_.change(key);
  const KeyHeader old = found_.header;
  const bool present = present_;
  row_.swap(next_row_);
  CHECK(decode_record(row_, found_));
  present_ = unsaved_ = true;
  if (!present) ++state_.key_count;
  if (!present || old.created != header.created) {
    if (present) index_created(old.created, key, false);
    index_created(header.created, key, true);
  }
  const UnixMillis old_deadline = present ? old.deadline : 0;
  if (old_deadline != header.deadline) [[unlikely]] {
    state_.expiring_count += header.deadline != 0 ? 1 : 0;
    state_.expiring_count -= old_deadline != 0 ? 1 : 0;
    if (old_deadline != 0) index_deadline(old_deadline, key, false);
    if (header.deadline != 0) index_deadline(header.deadline, key, true);
  }
}

void StoreTransaction::leave_row() {
  located_ = false;
  if (!std::exchange(unsaved_, false) || failed_) return;
  if (repeated_) {
    rows_[located_key_].swap(row_);
  } else if (positioned_) {
    WT_CURSOR* keys = handles_->reads.keys_cursor();
    set_value(keys, row_);
    done(keys->update(keys), "write a key");
  } else {
    write_row(located_key_, row_);
  }
}

void StoreTransaction::write_row(std::string_view key, std::string_view row) {
  WT_CURSOR* keys = handles_->reads.keys_cursor();
  set_key(keys, escape_key(key, escape_buffer_));
  set_value(keys, row);
  done(keys->insert(keys), "write a key");
}

void StoreTransaction::save_rows() {
  leave_row();
  for (const auto& [key, row] : rows_) {
    if (!failed_) write_row(key, row);
  }
  rows_.clear();
}

bool StoreTransaction::erase(std::string_view key) {
  if (failed_ || !locate(key) || !present_) return false;
  changes_.change(key);
  const KeyHeader old = found_.header;
  located_ = unsaved_ = false;
  if (stored_) {
    note_removed(key.size() + found_.value.size());
    WT_CURSOR* keys = handles_->reads.keys_cursor();
    if (!positioned_) set_key(keys, escape_key(key, escape_buffer_));
    if (!done(keys->remove(keys), "remove a key")) return false;
  }
  --state_.key_count;
  state_.expiring_count -= old.deadline != 0 ? 1 : 0;
  // `key` may point into the cursor of the walk that found it, but never into the cursor that just
  // moved.
  index_created(old.created, key, false);
  if (old.deadline != 0) index_deadline(old.deadline, key, false);
  return true;
}

void StoreTransaction::index_created(EventId created, std::string_view key, bool present) {
  make_created_key(created, key, index_key_);
  index_row(handles_->created, present);
}

void StoreTransaction::index_deadline(UnixMillis deadline, std::string_view key, bool present) {
  WT_CURSOR*& deadlines = handles_->deadlines;
  if (deadlines == nullptr) {
    deadlines = handles_->session.open_cursor(kDeadlinesUri, "overwrite=false");
  }
  make_deadline_key(deadline, key, index_key_);
  index_row(deadlines, present);
}

void StoreTransaction::index_row(WT_CURSOR* cursor, bool present) {
  if (failed_) return;
  set_key(cursor, index_key_);
  int code = 0;
  if (present) {
    set_value(cursor, {});
    code = cursor->insert(cursor);
  } else {
    note_removed(index_key_.size());
    code = cursor->remove(cursor);
  }
  CHECK(code != WT_DUPLICATE_KEY && code != WT_NOTFOUND, "the indexes do not match the keys");
  done(code, "write an index");
}

void StoreTransaction::erase_all() {
  if (failed_) return;
  located_ = unsaved_ = false;
  rows_.clear();
  known_.clear();
  element_key_.clear();
  changes_.change_all();
  removed_bytes_ = kMoreThanAnyCache;
  WT_SESSION* session = handles_->session.get();
  for (const char* uri : {kKeysUri, kCreatedUri, kDeadlinesUri}) {
    if (!done(session->truncate(session, uri, nullptr, nullptr, nullptr), "empty a table")) return;
  }
  if (handles_->reads.elements_cursor() != nullptr) {
    const int code = session->truncate(session, kElementsUri, nullptr, nullptr, nullptr);
    if (!done(code, "empty a table")) return;
  }
  state_.key_count = 0;
  state_.expiring_count = 0;
}

WT_CURSOR* StoreTransaction::history_cursor() {
  WT_CURSOR*& history = handles_->history;
  if (history == nullptr) {
    history = handles_->session.open_cursor(kHistoryUri, "overwrite=false");
  }
  return history;
}

void StoreTransaction::append_history(EventId first, std::string_view row) {
  if (failed_) return;
  WT_CURSOR* history = history_cursor();
  make_event_key(first, index_key_);
  set_key(history, index_key_);
  set_value(history, row);
  const int code = history->insert(history);
  CHECK(code != WT_DUPLICATE_KEY, "the history has a row of event {} already", first);
  done(code, "write a row of the history");
}

void StoreTransaction::trim_history(const VisitHistory& visit) {
  if (failed_ || state_.history.oldest == EventId{}) return;
  WT_CURSOR* history = history_cursor();
  make_event_key(state_.history.oldest, index_key_);
  set_key(history, index_key_);
  int code = history->search(history);
  CHECK(code != WT_NOTFOUND, "the history has no row of event {}", state_.history.oldest);
  while (code == 0 && visit(event_of(key_of(history)), value_of(history))) {
    note_removed(value_of(history).size());
    code = history->remove(history);
    if (code == 0) code = history->next(history);
  }
  if (code != WT_NOTFOUND && !done(code, "remove a row of the history")) return;
  done(history->reset(history), "leave the history");
}

void StoreTransaction::set_applied(raft::EntryId applied, UnixMillis stamp, uint64_t revision) {
  state_.applied = applied;
  state_.items_done = 0;
  state_.stamp = stamp;
  state_.revision = revision;
}

void StoreTransaction::set_partly_applied(uint64_t items, uint64_t revision) {
  state_.items_done = items;
  state_.revision = revision;
}

void StoreTransaction::set_configuration(const raft::Configuration& configuration) {
  state_.set_configuration(configuration);
}

void StoreTransaction::save_configuration() {
  if (failed_ || state_.configuration_changes == committed_.configuration_changes) return;
  const std::string bytes = raft::encode(*state_.configuration);
  WT_CURSOR* meta = handles_->reads.meta_cursor();
  set_key(meta, kMetaConfiguration);
  set_value(meta, bytes);
  done(meta->insert(meta), "write the configuration");
}

void StoreTransaction::note_removed(uint64_t row_bytes) {
  removed_bytes_ += row_bytes + kRemovalOverheadBytes;
}

void StoreTransaction::save_applied() {
  if (failed_) return;
  char bytes[kAppliedBytesMax];
  const size_t size = encode_applied(state_, bytes);
  WT_CURSOR* meta = handles_->reads.meta_cursor();
  set_key(meta, kMetaApplied);
  set_value(meta, {bytes, size});
  done(meta->insert(meta), "write the applied state");
}

bool StoreTransaction::commit() {
  CHECK(active_);
  save_rows();
  save_elements();
  save_configuration();
  save_applied();
  if (failed_) {
    rollback();
    return false;
  }
  // If the commit fails, the engine rolls back.
  WT_SESSION* session = handles_->session.get();
  const bool committed = done(session->commit_transaction(session, nullptr), "commit");
  // Otherwise the cursor keeps its page from being evicted. If a large value has made that page too
  // large, everyone who reads the page first tries to evict it, and waits.
  WT_CURSOR* keys = handles_->reads.keys_cursor();
  keys->reset(keys);
  if (WT_CURSOR* elements = handles_->reads.elements_cursor()) elements->reset(elements);
  active_ = false;
  if (committed) changes_.committed();
  if (committed && removed_bytes_ > 0) engine_.removed_bytes().fetch_add(removed_bytes_);
  handles_.leave();
  if (committed) {
    committed_ = state_;
  } else {
    state_ = committed_;
    known_.clear();
  }
  finish();
  return committed;
}

void StoreTransaction::rollback() {
  CHECK(active_);
  handles_->session.rollback();
  active_ = false;
  handles_.leave();
  state_ = committed_;
  known_.clear();
  finish();
}

void StoreTransaction::finish() {
  removed_bytes_ = 0;
  located_ = unsaved_ = false;
  rows_.clear();
  element_key_.clear();
  if (row_.capacity() > kRowBytesKept) row_ = std::string();
  if (next_row_.capacity() > kRowBytesKept) next_row_ = std::string();
}

}  // namespace kvorum::storage
