#include "state/keyspace.h"

#include <algorithm>
#include <array>
#include <limits>

#include "base/check.h"
#include "base/splitmix64.h"
#include "state/audit_recorder.h"
#include "state/cache/cache_keeper.h"
#include "state/collection/due_work.h"
#include "state/collection/elements.h"
#include "state/collection/stored.h"
#include "state/database.h"

namespace kvorum::command {

using storage::KeyHeader;
using storage::Record;

namespace {

// So many keys can be visited or removed in little time.
constexpr uint64_t kFewKeysMax = 1000;

// Whether everything can be removed at once in little time.
bool is_small(storage::View& view) {
  constexpr std::string_view kFirstBody = "\1";
  bool has_bodies = false;
  view.for_each_element(kFirstBody, [&](std::string_view, std::string_view) {
    has_bodies = true;
    return false;
  });
  return !has_bodies && view.applied_state().key_count <= kFewKeysMax;
}

}  // namespace

Keyspace::Keyspace(storage::View& view, UnixMillis now, uint64_t random)
    : view_(view), keys_(view), now_(now), random_(random) {}

Keyspace::Keyspace(const DataView& view, UnixMillis now, uint64_t random, EventBatch* misses)
    : view_(view.rows()), keys_(view), now_(now), random_(random), events_(misses) {
  if (misses != nullptr) revision_ = view_.applied_state().revision + 1;
}

Keyspace::Keyspace(storage::Transaction& transaction, UnixMillis now, uint64_t random,
                   uint64_t value_bytes_max, EventBatch* events, HistoryRecorder& history,
                   const Databases* databases)
    : view_(transaction),
      transaction_(&transaction),
      keys_(transaction, databases),
      now_(now),
      random_(random),
      value_bytes_max_(value_bytes_max),
      events_(events),
      history_(&history) {}

Keyspace::Keyspace(const Keyspace& applier, uint64_t revision, uint64_t random)
    : view_(applier.view_),
      keys_(applier.view_, applier.keys_.databases()),
      now_(applier.now_),
      random_(random),
      events_(applier.events_),
      newest_change_(applier.history_->last()),
      revision_(revision + 1) {}

void Keyspace::attach(CacheKeeper& keeper, KeyUses* uses) {
  keeper_ = &keeper;
  set_uses(uses, true);
  keys_.attach(keeper, uses, now_);
}

bool Keyspace::has_cache() const {
  return keeper_ != nullptr && keeper_->has_cache();
}

bool Keyspace::is_cache(uint32_t database) const {
  return keeper_ != nullptr && keeper_->is_cache(database);
}

bool Keyspace::is_cached(std::string_view key) const {
  return has_cache() && keeper_->is_cache(split_key(key).database);
}

// It draws no number from next_random(), because only some members note uses.
void Keyspace::touch(std::string_view key) {
  if (uses_ == nullptr || !uses_->notes_reads(split_key(key).database)) return;
  const KeyUses::Id id = KeyUses::id_of(key);
  uint64_t state = (random_ ^ id) + (++uses_counted_ << 32);
  uses_->read(id, now_, splitmix64(state), !in_write());
}

uint64_t Keyspace::next_random() {
  return splitmix64(random_state());
}

std::optional<Record> Keyspace::get_counted(std::string_view key) {
  std::optional<Record> record = keys_.stored(key);
  ++script_.reads.lookups;
  if (record && !holds_string(*record)) script_.reads.packed_bytes += record->value.size();
  return record;
}

Record Keyspace::whole_counted(const Record& stored) {
  const Record record = keys_.whole(stored);
  script_.reads.row_bytes += record.value.size();
  return record;
}

std::optional<Record> Keyspace::find(std::string_view key, Miss miss) {
  std::optional<Record> record = find_stored(key, miss);
  if (record && record->header.type == storage::kChunkedString) record = whole_counted(*record);
  return record;
}

std::optional<Record> Keyspace::find_stored(std::string_view key, Miss miss) {
  std::optional<Record> record = get_counted(key);
  if (record && due(record->header)) record.reset();
  count_look(record.has_value(), key, miss);
  if (record && miss == Miss::kTold) note_use(key);
  return record;
}

std::optional<KeyHeader> Keyspace::find_header(std::string_view key, Miss miss) {
  ++script_.reads.lookups;
  std::optional<KeyHeader> header = keys_.header(key);
  if (header && due(*header)) header.reset();
  count_look(header.has_value(), key, miss);
  return header;
}

void Keyspace::count_look(bool found, std::string_view key, Miss miss) {
  ++(found ? hits_ : misses_);
  if (!found && miss == Miss::kTold) notify(events::kKeyMiss, key);
}

std::optional<Record> Keyspace::open(std::string_view key, Miss miss) {
  std::optional<Record> record = open_stored(key, miss);
  if (record && record->header.type == storage::kChunkedString) record = whole_counted(*record);
  return record;
}

std::optional<Record> Keyspace::open_stored(std::string_view key, Miss miss) {
  std::optional<Record> record = get_counted(key);
  if (record && due(record->header)) {
    expire(key);
    record.reset();
  }
  if (!record && miss == Miss::kTold) notify(events::kKeyMiss, key);
  if (record) note_use(key);
  return record;
}

std::optional<KeyHeader> Keyspace::open_header(std::string_view key) {
  ++script_.reads.lookups;
  std::optional<KeyHeader> header = keys_.header(key);
  if (header && due(*header)) {
    expire(key);
    return std::nullopt;
  }
  if (header) note_use(key);
  return header;
}

void Keyspace::put(std::string_view key, const Old& old, std::string_view value, const Put& put) {
  CHECK(transaction_ != nullptr);
  if (!old && put.announce_new) announce_new(key);
  if (old && put.announce_new) announce_replaced(key, *old, put);
  const bool is_string = put.type == storage::ValueType::kString;
  note_replaced(key, old, put.deadline, is_string ? value : std::string_view());
  if (old) leave_value(keys_.stored_name(key), *old, Value::kRemoved);
  if (put.type == storage::ValueType::kHash) reschedule(key, 0, due_of(value));
  const EventId id = next_id();
  const EventId last = put.announce_deadline ? next_id() : id;
  KeyHeader header;
  header.type = put.type;
  header.created = created_for(key, old, id);
  header.modified = last;
  header.deadline = put.deadline;
  if (put.type == storage::kChunkedString ||
      (is_string && value.size() > kWholeRowBytesMax && feature_level().has_chunked_strings())) {
    put_long_string(key, header, value, id, put);
  } else {
    keys_.put(key, header, value);
    weigh(recorded(key).size() + value.size());
    emit(id, put.event, key, is_string ? std::optional(value) : std::nullopt);
  }
  if (put.announce_deadline) {
    name_previous(key, Previous::Kind::kSame, {put.type, id, header.created, 0});
    emit(last, events::kExpire, key);
  }
  // Where Redis removes the target first, it tells of the replacement last.
  if (old && !put.announce_new) announce_replaced(key, *old, put);
}

void Keyspace::announce_replaced(std::string_view key, const KeyHeader& old, const Put& put) {
  if (events_ == nullptr || !events_->notices().replaced_values) return;
  const bool edits =
      put.event.notify == NotifyClass::kString && put.event.number != events::kSet.number;
  if (edits) return;
  const auto shown = [](storage::ValueType type) {
    return type == storage::kChunkedString ? storage::ValueType::kString : type;
  };
  notify(events::kOverwritten, key);
  if (shown(old.type) != shown(put.type)) notify(events::kTypeChanged, key);
}

void Keyspace::put_collection(std::string_view key, const Old& old, std::string_view stored,
                              storage::ValueType type, EventId first) {
  CHECK(transaction_ != nullptr);
  KeyHeader header;
  header.type = type;
  header.created = created_for(key, old, first);
  header.modified = last_change();
  header.deadline = old ? old->deadline : 0;
  keys_.put(key, header, stored);
  weigh(recorded(key).size() + stored.size());
}

EventId Keyspace::tell(const EventKind& event, std::string_view key,
                       std::optional<std::string_view> detail) {
  const EventId id = next_id();
  emit(id, event, key, detail);
  return id;
}

void Keyspace::publish(ScriptMessage message) {
  weigh(message.channel.size() + message.text.size());
  if (script_.messages != nullptr) script_.messages->push_back(std::move(message));
}

void Keyspace::put_element(std::string_view row, std::string_view value) {
  CHECK(transaction_ != nullptr);
  keys_.put_element(row, value);
  weigh(row.size() + value.size());
}

void Keyspace::put_elements(std::span<const storage::ElementRow> ascending) {
  CHECK(transaction_ != nullptr);
  keys_.put_elements(ascending);
  for (const storage::ElementRow& row : ascending) weigh(row.key.size() + row.value.size());
}

void Keyspace::erase_element(std::string_view row) {
  CHECK(transaction_ != nullptr);
  transaction_->erase_element(row);
  weigh(row.size());
}

void Keyspace::erase_elements(std::string_view first, std::string_view last, uint64_t rows,
                              uint64_t bytes) {
  CHECK(transaction_ != nullptr);
  transaction_->erase_elements(first, last);
  weight_ += bytes + rows * kChangeOverhead;
}

void Keyspace::expect(std::span<const std::string_view> keys, size_t step) {
  std::array<std::string_view, storage::View::kExpectedMax> some;
  size_t count = 0;
  for (size_t i = 0; i < keys.size() && count < some.size(); i += step) some[count++] = keys[i];
  if (count > 1) view_.expect_keys(std::span(some).first(count));
}

void Keyspace::reschedule(std::string_view key, UnixMillis old, UnixMillis due) {
  if (old == due) return;
  const std::string name(keys_.stored_name(key));
  if (old != 0) erase_element(expire_fields_row(name, old));
  if (due != 0) put_element(expire_fields_row(name, due), {});
}

// The rows of a large collection are removed later, in steps.
void Keyspace::leave_value(std::string_view stored_name, const KeyHeader& header, Value value) {
  if (header.type == storage::ValueType::kString && !keys_.met_chunks()) return;
  const std::optional<Record> record = view_.get(stored_name);
  if (!record || record->header.type == storage::ValueType::kString) return;
  if (record->header.type == storage::kChunkedString) return leave_chunks(*record, value);
  const auto large = read_large(record->value);
  if (header.type == storage::ValueType::kHash) {
    const UnixMillis due = due_of(record->value);
    if (due != 0) erase_element(expire_fields_row(stored_name, due));
  }
  if (large && value != Value::kMoved) abandon_body(*this, large->body);
}

void Keyspace::set_deadline(std::string_view key, const KeyHeader& old, UnixMillis deadline,
                            EventKind event) {
  CHECK(transaction_ != nullptr);
  if (!name_previous(key, Previous::Kind::kSame, old)) {
    note_previous({Previous::Kind::kSame, old.deadline != 0});
    // Expiry records nothing, so the first deadline stands for the removal.
    if (old.deadline == 0) note_replaced(key, old);
  }
  KeyHeader header = old;
  header.modified = next_id();
  header.deadline = deadline;
  weigh(recorded(key).size() + keys_.put_header(key, header));
  emit(header.modified, event, key);
}

void Keyspace::remove(std::string_view key, const KeyHeader& old, EventKind event, Value value) {
  CHECK(transaction_ != nullptr);
  if (value == Value::kEmptied) {
    note_previous({Previous::Kind::kMissing, old.deadline != 0});
  } else {
    note_replaced(key, old);
  }
  leave_value(keys_.stored_name(key), old, value);
  if (atomic_) created_before_.try_emplace(std::string(key), old.created);
  note_removal(key, old);
  keys_.erase(key);
  weigh(recorded(key).size());
  emit(next_id(), event, key);
}

void Keyspace::note_removal(std::string_view key, const KeyHeader& header) {
  if (!feature_level().has_exact_watch()) return;
  removals_.add({Removal::name_of(key), header.modified.revision});
}

void Keyspace::note_removal_of_all(uint32_t source, std::initializer_list<uint32_t> left,
                                   std::optional<uint64_t> written) {
  if (!feature_level().has_exact_watch()) return;
  if (keys_.exact_count(source) > kFewKeysMax) {
    const uint64_t newest = written.value_or(changed() ? revision_ : revision_ - 1);
    for (const uint32_t database : left) removals_.add({Removal::name_of_all(database), newest});
    return;
  }
  keys_.for_each(source, {}, [&](std::string_view key, const Record& record) {
    for (const uint32_t database : left) {
      removals_.add({Removal::name_of(joined_qualified(database, key)),
                     written.value_or(record.header.modified.revision)});
    }
    return true;
  });
}

// Ids must not depend on whether anyone wants the events, so the changes are counted without
// visiting the keys.
void Keyspace::change_many(std::initializer_list<uint32_t> databases, uint64_t changes,
                           const std::function<void()>& emit_each) {
  bool only_caches = true;
  for (const uint32_t database : databases) {
    if (is_cache(database)) keeper_->note_event(database);
    only_caches &= is_cache(database);
  }
  if (changes > kHistoryFlushKeysMax) {
    if (!only_caches) history_->leave_gap();
    if (events_ != nullptr && (only_caches || !events_->has_listeners())) events_->overflow();
  }
  if (only_caches) history_->leave_out();
  const uint64_t changes_before = changes_;
  if (only_caches ? collects_events() : wants_events()) emit_each();
  changes_ = changes_before + changes;
}

void Keyspace::clear() {
  CHECK(transaction_ != nullptr);
  // Older members have no spaces, and remove any number of keys at once.
  const bool small = keys_.databases().legacy() || is_small(*transaction_);
  for (const uint32_t database : keys_.databases().in_use()) {
    if (!tell_cleared(database) || small) continue;
    abandon_space(*this, keys_.replace(database));
  }
  if (!small) return;
  if (feature_level().has_exact_watch()) removals_.keep_newest(view_);
  keys_.erase_all();
}

void Keyspace::clear(uint32_t database) {
  CHECK(transaction_ != nullptr);
  if (keys_.databases().legacy()) return clear();
  if (keys_.exact_count(database) == transaction_->applied_state().key_count) return clear();
  if (tell_cleared(database)) abandon_space(*this, keys_.replace(database));
}

// Tells of the removal of each key. False: there is none, and a repair will not find any.
bool Keyspace::tell_cleared(uint32_t database) {
  const uint64_t keys = keys_.exact_count(database);
  if (keys == 0) return keys_.databases().recount_from() != nullptr;
  if (audit_ != nullptr) audit_->database_changed(coming_id(), "flushed", database);
  note_removal_of_all(database, {database}, std::nullopt);
  change_many({database}, keys, [this, database] {
    keys_.for_each(database, {}, [&](std::string_view key, const Record& record) {
      if (!is_cache(database)) note_flushed(joined_qualified(database, key), record);
      emit(next_id(), events::kFlushed, joined_qualified(database, key));
      return wants_events();
    });
  });
  return true;
}

void Keyspace::swap(uint32_t first, uint32_t second) {
  CHECK(transaction_ != nullptr);
  const uint64_t keys = keys_.exact_count(first) + keys_.exact_count(second);
  if (audit_ != nullptr && keys > 0) {
    for (const uint32_t each : {first, second})
      audit_->database_changed(coming_id(), "swapped", each);
  }
  for (const uint32_t each : {first, second}) note_removal_of_all(each, {first, second}, revision_);
  // A snapshot goes with the first event of its key, so that one must be recorded.
  if (is_cache(first)) std::swap(first, second);
  change_many({first, second}, 2 * keys, [&] {
    for (const uint32_t source : {first, second}) {
      keys_.for_each(source, {}, [&](std::string_view key, const Record& record) {
        if (!is_cache(source)) keep_for_history(record);
        emit(next_id(), events::kSwapDb, joined_qualified(first, key));
        emit(next_id(), events::kSwapDb, joined_qualified(second, key));
        return wants_events();
      });
    }
  });
  keys_.swap(first, second);
  // A space that leaves a cache must lose its index before it can change and come back.
  if (keeper_ != nullptr) keeper_->settle(*this);
}

void Keyspace::remove_replaced(const std::string& stored_name) {
  const std::optional<KeyHeader> header = view_.header(stored_name);
  if (!header) return;
  leave_value(stored_name, *header, Value::kHidden);
  keys_.erase_replaced(stored_name);
  weigh(stored_name.size());
}

void Keyspace::begin(uint64_t revision, bool atomic) {
  revision_ = revision;
  changes_ = 0;
  bodies_ = 0;
  popped_bytes_ = 0;
  script_.published_bytes = 0;
  atomic_ = atomic;
  created_before_.clear();
}

void Keyspace::finish() {
  keys_.save();
  removals_.save(*transaction_);
}

void Keyspace::expire(std::string_view key) {
  CHECK(transaction_ != nullptr);
  if (const std::optional<KeyHeader> header = keys_.header(key)) {
    leave_value(keys_.stored_name(key), *header, Value::kRemoved);
    note_removal(key, *header);
  }
  keys_.erase(key);
  weigh(recorded(key).size());
  ++expired_;
  emit(next_id(), events::kExpired, key);
}

void Keyspace::evict(std::string_view key, const KeyHeader& header) {
  remove(key, header, events::kEvicted);
  ++evicted_;
}

void Keyspace::expire_stored(const std::string& stored_name) {
  if (keys_.erase_if_stray(stored_name)) return;
  const std::optional<std::string> key = keys_.qualified_name(stored_name);
  key ? expire(*key) : remove_replaced(stored_name);
}

void Keyspace::note_created(std::string_view key) {
  std::optional<KeyHeader> header = find_header(key, Miss::kQuiet);
  if (header) created_before_.try_emplace(std::string(key), header->created);
}

EventId Keyspace::next_id() {
  ++changes_;
  return last_change();
}

EventId Keyspace::coming_id() const {
  const uint64_t change = std::min<uint64_t>(changes_, std::numeric_limits<uint32_t>::max());
  return {revision_, static_cast<uint32_t>(change)};
}

void Keyspace::weigh(size_t bytes) {
  weight_ += bytes + kChangeOverhead;
}

EventId Keyspace::last_change() const {
  // Changes that an id cannot count share the last one. Only a FLUSHALL could make so many.
  const uint64_t change = std::min<uint64_t>(changes_ - 1, std::numeric_limits<uint32_t>::max());
  return {revision_, static_cast<uint32_t>(change)};
}

void Keyspace::record(EventId id, const EventKind& kind, std::string_view key,
                      std::optional<std::string_view> value, std::string_view delta) {
  if (is_cached(key)) {
    history_->leave_out();
    keeper_->note_event(split_key(key).database);
  } else {
    history_->add(id, kind, recorded(key), value, {snapshot_, delta});
  }
  snapshot_.clear();
}

void Keyspace::emit(EventId id, const EventKind& kind, std::string_view key,
                    std::optional<std::string_view> value) {
  record(id, kind, key, value);
  if (audit_ != nullptr) audit_->key_changed(id, kind, key);
  if (events_ != nullptr) events_->add(id, kind, key, value);
}

void Keyspace::notify(const EventKind& notice, std::string_view key, std::string_view value) {
  if (events_ == nullptr) return;
  if (notice.notify == NotifyClass::kKeyMiss && !tells_misses_) return;
  events_->add_notice(coming_id(), notice, key, value);
}

EventId Keyspace::created_for(std::string_view key, const Old& old, EventId id) const {
  if (old) return old->created;
  if (!created_before_.empty()) {
    auto before = created_before_.find(key);
    if (before != created_before_.end()) return before->second;
  }
  return id;
}

}  // namespace kvorum::command
