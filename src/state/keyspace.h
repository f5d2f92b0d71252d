// Keyspace: the keys as command handlers see them, on a read's view or on the applier's
// transaction. It hides due keys, gives every change its event id, maintains headers and emits
// events. Time and random numbers come from its creator, never from the machine. Used by one
// thread.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <limits>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/event_id.h"
#include "base/feature_level.h"
#include "base/function_ref.h"
#include "state/cache/key_uses.h"
#include "state/event.h"
#include "state/history_recorder.h"
#include "state/key_store.h"
#include "state/removals.h"
#include "state/script_context.h"
#include "state/string_value.h"
#include "state/work_limits.h"
#include "storage/store/store.h"

namespace kvorum::command {

class AuditRecorder;

// Roughly what the engine keeps for a change besides its key and value.
inline constexpr uint64_t kChangeOverhead = 128;

class Keyspace {
 public:
  // For reads. `now` decides which keys are due; `random` seeds next_random(). `misses`, which may
  // be null, collects notices of keys that were not found.
  Keyspace(const DataView& view, UnixMillis now, uint64_t random, EventBatch* misses = nullptr);
  Keyspace(storage::View& view, UnixMillis now, uint64_t random);
  // For the applier. `now` is the entry's stamp, and `value_bytes_max` the limit that the entry
  // contains. `events` may be null. `history` gets the same changes while it is recording. Call
  // begin() before the first change. See KeyStore about `databases`.
  Keyspace(storage::Transaction& transaction, UnixMillis now, uint64_t random,
           uint64_t value_bytes_max, EventBatch* events, HistoryRecorder& history,
           const Databases* databases = nullptr);
  // For a read between two revisions of the applier's keyspace, of which it changes nothing.
  Keyspace(const Keyspace& applier, uint64_t revision, uint64_t random);
  Keyspace(const Keyspace&) = delete;
  Keyspace& operator=(const Keyspace&) = delete;

  UnixMillis now() const { return now_; }
  uint64_t value_bytes_max() const { return value_bytes_max_; }
  const WorkLimits& work_limits() const { return work_limits_; }
  void set_work_limits(const WorkLimits& limits) { work_limits_ = limits; }
  // The memory for a PassSorter. It differs between members, so no result may depend on it.
  uint64_t sort_bytes() const { return sort_bytes_; }
  void set_sort_bytes(uint64_t bytes) { sort_bytes_ = bytes; }
  ScriptContext& script() { return script_; }
  // Null without an audit log.
  AuditRecorder* audit() const { return audit_; }
  void set_audit(AuditRecorder* audit) { audit_ = audit; }
  // For the executor. `uses` may be null.
  void attach(CacheKeeper& keeper, KeyUses* uses);
  CacheKeeper& cache_keeper() { return *keeper_; }
  bool has_cache() const;  // false without a keeper
  // Null if this keyspace serves no client. With `touches`, a value that is found counts as used.
  KeyUses* uses() const { return uses_; }
  void set_uses(KeyUses* uses, bool touches) {
    uses_ = uses;
    touches_ = touches && uses != nullptr;
  }
  // Counts a use of the key, also without `touches`.
  void touch(std::string_view key);
  // For a script that is executed from the log. The message counts as weight.
  void publish(ScriptMessage message);
  // The feature level of the replicated state (base/feature_level.h).
  FeatureLevel feature_level() const { return view_.applied_state().configuration->level; }
  SizeLimits size_limits() const { return command::size_limits(feature_level(), value_bytes_max_); }
  uint64_t next_random();
  // What next_random() continues from. Restore an earlier value to draw the same numbers again.
  uint64_t& random_state() { return write_random_ ? *write_random_ : random_; }
  // The newest change that a read sees. In the log, the newest one before the current part.
  EventId newest_change() { return newest_change_.value_or(view_.applied_state().history.last); }
  // For the applier: the last change before the current revision.
  EventId last_finished_change() const { return history_->last(); }
  // For element rows and the applied state. Keys have other names there: use keys().
  storage::View& view() { return view_; }
  // For iterating over keys. Includes due keys: see due().
  KeyStore& keys() { return keys_; }
  const Removals& removals() const { return removals_; }
  // The database that the current command runs in.
  uint32_t database() const { return database_; }
  void select(uint32_t database) { database_ = database; }
  bool due(const storage::KeyHeader& header) const {
    return header.deadline != 0 && header.deadline <= now_;
  }

  // Whether a key that is not found causes a `keymiss` notice. Redis sends one if the lookup counts
  // as a read. The defaults are right for most commands.
  enum class Miss : uint8_t { kTold, kQuiet };
  // For commands that only read: a due key does not exist. The record's value is valid until the
  // next call on this keyspace.
  std::optional<storage::Record> find(std::string_view key, Miss miss = Miss::kTold);
  std::optional<storage::KeyHeader> find_header(std::string_view key, Miss miss = Miss::kTold);
  // Like find(), but does not assemble a string from its chunks: see KeyStore::stored().
  std::optional<storage::Record> find_stored(std::string_view key, Miss miss = Miss::kTold);
  // Announces that every `step`-th of these keys is about to be used. Only the first few count.
  void expect(std::span<const std::string_view> keys, size_t step = 1);
  // For reads that may take long. Announces the next steps, of a few nanoseconds each. False: this
  // exceeds the caller's limit, so stop and call leave_out() on the reply.
  [[nodiscard]] bool spend(uint64_t steps) {
    out_of_steps_ |= steps > steps_left_;
    if (out_of_steps_) return false;
    steps_left_ -= steps;
    return true;
  }
  void allow(uint64_t steps) {
    steps_left_ = steps;
    out_of_steps_ = false;
  }
  uint64_t steps_left() const { return steps_left_; }
  // Whether anything exceeded the limit since the last call of allow().
  bool out_of_steps() const { return out_of_steps_; }
  // How often find() and find_header() found a key, and how often not.
  uint64_t hits() const { return hits_; }
  uint64_t misses() const { return misses_; }
  // For commands that write: a due key is removed first, with its `expired` event.
  std::optional<storage::Record> open(std::string_view key, Miss miss = Miss::kQuiet);
  std::optional<storage::KeyHeader> open_header(std::string_view key);
  std::optional<storage::Record> open_stored(std::string_view key, Miss miss = Miss::kQuiet);

  // Functions that change keys. `old` is the header that open() or open_header() returned for the
  // key in the same command.
  using Old = std::optional<storage::KeyHeader>;
  struct Put {
    storage::ValueType type = storage::ValueType::kString;
    UnixMillis deadline = 0;
    EventKind event;
    bool announce_deadline = false;  // an `expire` event follows
    bool announce_new = true;        // a `new` notice precedes it if the key did not exist
    bool new_chunks = false;         // the head was neither moved nor copied; see put_in_parts()
  };
  // `value` must not point into a record of this keyspace: copy it first. With the type
  // kChunkedString, it is a head that was moved or copied.
  void put(std::string_view key, const Old& old, std::string_view value, const Put& put);
  // Like put() of a string with `size` bytes, which it only holds whole if its event carries it.
  // `fill` gets consecutive parts that hold zeros. It still sees the key's old value.
  using FillPart = FunctionRef<void(uint64_t offset, std::span<char> part)>;
  void put_in_parts(std::string_view key, const Old& old, uint64_t size, FillPart fill, Put how);
  // Changes parts of a string, which `old` has from open_stored(). The key keeps its deadline.
  struct Patches {
    std::span<const StringPatch> list;
    uint64_t size_min = 0;  // zeros are appended up to this size, which covers the patches
    EventKind event;
    std::string_view note = {};  // see StringHead; dropped if the string has no chunks
  };
  void patch(std::string_view key, const StringValue& old, const Patches& patches);
  // Copies the chunks of a head to a new body, and returns the head for that.
  std::string copy_chunks(std::string_view stored);
  // Puts a collection that was changed in place. Its elements' changes were told one by one, the
  // first of them with the id `first`.
  void put_collection(std::string_view key, const Old& old, std::string_view stored,
                      storage::ValueType type, EventId first);
  // Tells of the change of an element, and returns its id. The key must be put or removed later in
  // the same command.
  EventId tell(const EventKind& event, std::string_view key,
               std::optional<std::string_view> detail);
  // What the next change replaces.
  void note_previous(const Previous& previous) { history_->note_previous(previous); }
  // False if the history would drop the replaced content of this key anyway.
  bool wants_previous(std::string_view key) const { return !history_->names_previous(key); }
  void set_deadline(std::string_view key, const storage::KeyHeader& old, UnixMillis deadline,
                    EventKind event);
  // The key must exist. With kMoved, the value is put under another name afterwards. kHidden is
  // for remove_replaced(), which has no event. kEmptied: its last element has just been removed.
  enum class Value : uint8_t { kRemoved, kMoved, kHidden, kEmptied };
  void remove(std::string_view key, const storage::KeyHeader& old, EventKind event,
              Value value = Value::kRemoved);
  // Removes every key of all databases, or of one, due or not. Each is one change, in the order of
  // keys. Large databases are only hidden, and removed later in steps.
  void clear();
  void clear(uint32_t database);
  // Exchanges the keys of two databases. Each key is a change of its name in both of them.
  void swap(uint32_t first, uint32_t second);
  // Removes a key of a space that was replaced, which nobody can see any more (databases.h).
  void remove_replaced(const std::string& stored_name);
  // Sends the `new` notice even if the key exists. For commands that remove their target in Redis
  // before they write it. put() must not announce the key again: see Put.
  void announce_new(std::string_view key) { notify(events::kNewKey, key); }
  // See events::kHashFields. The answer differs between nodes, so the state must not depend on it.
  bool announces_fields() const { return events_ != nullptr && events_->notices().hash_fields; }
  void announce_fields(std::string_view key, std::string_view packed) {
    notify(events::kHashFields, key, packed);
  }

  // Element rows; see collection/body.h. Each body has an id that is never used again.
  EventId new_body() { return {revision_, bodies_++}; }
  void put_element(std::string_view row, std::string_view value);
  // See storage::Transaction.
  void put_elements(std::span<const storage::ElementRow> ascending);
  void erase_element(std::string_view row);
  // See storage::Transaction. It weighs as much as erasing `rows` whose keys have `bytes` together.
  void erase_elements(std::string_view first, std::string_view last, uint64_t rows, uint64_t bytes);

  // The earliest deadline among the fields of the hash at `key` has changed; 0: none has one.
  void reschedule(std::string_view key, UnixMillis old, UnixMillis due);

  // The number of keys that were removed because they were due.
  uint64_t expired() const { return expired_; }
  uint64_t evicted() const { return evicted_; }

  // For the executor, if no client of this node waits for the replies. Misses then cause no
  // notices.
  void ignore_misses() { tells_misses_ = false; }
  // Begins a revision: the next changes are numbered <revision>-0, <revision>-1, …
  // `atomic`: they come from several commands, but others see them as one change (EXEC).
  void begin(uint64_t revision, bool atomic);
  void make_atomic() { atomic_ = true; }
  // Call this after the last change of a transaction.
  void finish();
  bool changed() const { return changes_ > 0; }
  uint64_t changes() const { return changes_; }
  // The id of the last change since begin().
  EventId last_change() const;
  // The weight of all changes since this keyspace was created: about how many bytes a transaction
  // needs to hold them. The same on every node.
  uint64_t weight() const { return weight_; }
  // What the history got besides: snapshots of strings. They count for no limit of a write.
  uint64_t snapshot_bytes() const { return snapshot_bytes_; }
  // What writes have removed and returned since this keyspace was created, in bytes. See
  // may_return().
  uint64_t returned_bytes() const { return returned_bytes_; }
  void count_returned(uint64_t bytes) { returned_bytes_ += bytes; }
  // The part of that since begin() which goes straight to a client.
  uint64_t popped_bytes() const { return popped_bytes_; }
  void count_popped(uint64_t bytes) { popped_bytes_ += bytes; }
  // True if the transaction cannot be committed.
  bool may_write() const { return transaction_ != nullptr; }
  bool failed() const { return transaction_->failed(); }
  // Call these around each write. Its random numbers follow from its place among the changes. They
  // must not depend on the reads before it, because only nodes with a waiting client execute those.
  void begin_write() { write_random_ = revision_ + (changes_ << 32); }
  void end_write() { write_random_.reset(); }
  bool in_write() const { return write_random_.has_value(); }
  // Removes a key that is due.
  void expire(std::string_view key);
  void expire_stored(const std::string& stored_name);
  void evict(std::string_view key, const storage::KeyHeader& header);
  // Remembers when a key was created, since this atomic change may remove and recreate it. To
  // everyone else the key exists all the time, so it keeps its place in the order of creation, and
  // SCAN cannot miss it. remove() remembers its key itself; this is for the keys that clear()
  // removes.
  void note_created(std::string_view key);

 private:
  EventId next_id();
  // What next_id() will return.
  EventId coming_id() const;
  // Call this before a value is removed, replaced or moved to another name.
  void leave_value(std::string_view stored_name, const storage::KeyHeader& header, Value value);
  void change_many(std::initializer_list<uint32_t> databases, uint64_t changes,
                   const std::function<void()>& emit_each);
  void note_use(std::string_view key) {
    if (touches_ && uses_->notes_any()) [[unlikely]]
      touch(key);
  }
  bool is_cache(uint32_t database) const;
  bool is_cached(std::string_view key) const;
  void record(EventId id, const EventKind& kind, std::string_view key,
              std::optional<std::string_view> value, std::string_view delta = {});
  bool tell_cleared(uint32_t database);
  void note_removal(std::string_view key, const storage::KeyHeader& header);
  // Every key of `source` leaves the databases `left`. `written` is for the Removal of each key,
  // which otherwise has the key's own.
  void note_removal_of_all(uint32_t source, std::initializer_list<uint32_t> left,
                           std::optional<uint64_t> written);
  void weigh(size_t bytes);
  // Below the level of databases, the history and the weights have keys as older members do.
  std::string_view recorded(std::string_view key) const {
    return keys_.databases().legacy() ? shown_key(key) : key;
  }
  void emit(EventId id, const EventKind& kind, std::string_view key,
            std::optional<std::string_view> value = std::nullopt);
  void notify(const EventKind& notice, std::string_view key, std::string_view value = {});
  void announce_replaced(std::string_view key, const storage::KeyHeader& old, const Put& put);
  std::optional<storage::Record> get_counted(std::string_view key);
  storage::Record whole_counted(const storage::Record& stored);
  void count_look(bool found, std::string_view key, Miss miss);
  bool collects_events() const { return events_ != nullptr && !events_->overflowed(); }
  bool wants_events() const { return collects_events() || history_->recording(); }
  EventId created_for(std::string_view key, const Old& old, EventId id) const;

  // In previous.cc. Call them before the value is changed.
  void note_replaced(std::string_view key, const Old& old, UnixMillis new_deadline = 0,
                     std::string_view new_string = {});
  // False, and nothing is noted, unless HistoryRecorder::names_previous().
  bool name_previous(std::string_view key, Previous::Kind kind, const storage::KeyHeader& old);
  void note_flushed(std::string_view key, const storage::Record& stored);
  void note_content(const storage::Record& stored);

  // In keyspace_strings.cc.
  bool events_carry(uint64_t string_bytes) const;
  std::string_view store_in_chunks(std::string_view value);
  std::string_view adopt_chunks(std::string_view stored, EventId id);
  void put_long_string(std::string_view key, storage::KeyHeader header, std::string_view value,
                       EventId id, const Put& put);
  StringHead head_for_patches(const StringValue& old);
  void patch_long_string(std::string_view key, const StringValue& old, const Patches& patches);
  void count_delta(StringHead& head, EventId id);
  // Call this before readers of the history can no longer find a string under its name. If deltas
  // depend on it, the next event carries a snapshot.
  void keep_for_history(const StringValue& string);
  void keep_for_history(const storage::Record& stored);
  void leave_chunks(const storage::Record& stored, Value value);

  storage::View& view_;
  storage::Transaction* const transaction_ = nullptr;  // null for reads
  KeyStore keys_;
  Removals removals_;
  uint32_t database_ = 0;
  const UnixMillis now_;
  uint64_t random_;  // for reads
  std::optional<uint64_t> write_random_;
  const uint64_t value_bytes_max_ = 0;
  WorkLimits work_limits_;
  uint64_t sort_bytes_ = kSortBytesMin;
  ScriptContext script_;
  AuditRecorder* audit_ = nullptr;
  CacheKeeper* keeper_ = nullptr;
  KeyUses* uses_ = nullptr;
  bool touches_ = false;
  uint64_t uses_counted_ = 0;
  EventBatch* const events_ = nullptr;
  HistoryRecorder* const history_ = nullptr;  // null for reads
  std::optional<EventId> newest_change_;      // if the applied state does not have it yet
  uint64_t revision_ = 0;
  uint64_t changes_ = 0;
  uint32_t bodies_ = 0;  // created by this revision
  uint64_t weight_ = 0;
  uint64_t returned_bytes_ = 0;
  uint64_t popped_bytes_ = 0;
  bool atomic_ = false;
  bool tells_misses_ = true;
  uint64_t hits_ = 0;
  uint64_t misses_ = 0;
  uint64_t expired_ = 0;
  uint64_t evicted_ = 0;
  uint64_t steps_left_ = std::numeric_limits<uint64_t>::max();
  bool out_of_steps_ = false;
  std::map<std::string, EventId, std::less<>> created_before_;
  std::string snapshot_;  // for the next event
  uint64_t snapshot_bytes_ = 0;
  // Buffers that changes of strings reuse.
  std::string head_;
  std::string chunk_;
  std::string delta_;
};

}  // namespace kvorum::command
