// HistoryEvent: a change of one key. EventBatch: the changes of some entries. EventKind: the name
// and class of a change in Redis' keyspace notifications. docs/reference/events.md lists the
// events of each command.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/event_id.h"
#include "state/key_interest.h"

namespace kvorum::command {

// The class of an event for notify-keyspace-events (Redis' letters g $ l s h z x e t m n o c).
// kNone: Redis does not notify of the change (FLUSHALL, SWAPDB), but watches see it.
enum class NotifyClass : uint8_t {
  kNone,
  kGeneric,
  kString,
  kList,
  kSet,
  kHash,
  kZset,
  kExpired,
  kEvicted,
  kStream,
  kKeyMiss,
  kNewKey,
  kOverwritten,
  kTypeChanged
};

struct EventKind {
  std::string_view name;  // a literal
  NotifyClass notify = NotifyClass::kNone;
  uint8_t number = 0;  // in the history on disk, so never reused; 0: a notice, not a change
};

namespace events {
inline constexpr EventKind kSet{"set", NotifyClass::kString, 1};
inline constexpr EventKind kSetRange{"setrange", NotifyClass::kString, 2};
inline constexpr EventKind kAppend{"append", NotifyClass::kString, 3};
inline constexpr EventKind kIncrBy{"incrby", NotifyClass::kString, 4};
inline constexpr EventKind kIncrByFloat{"incrbyfloat", NotifyClass::kString, 5};
inline constexpr EventKind kDel{"del", NotifyClass::kGeneric, 6};
inline constexpr EventKind kFlushed{"del", NotifyClass::kNone, 7};
inline constexpr EventKind kExpire{"expire", NotifyClass::kGeneric, 8};
inline constexpr EventKind kPersist{"persist", NotifyClass::kGeneric, 9};
inline constexpr EventKind kRenameFrom{"rename_from", NotifyClass::kGeneric, 10};
inline constexpr EventKind kRenameTo{"rename_to", NotifyClass::kGeneric, 11};
inline constexpr EventKind kCopyTo{"copy_to", NotifyClass::kGeneric, 12};
inline constexpr EventKind kRestore{"restore", NotifyClass::kGeneric, 13};
inline constexpr EventKind kExpired{"expired", NotifyClass::kExpired, 14};
inline constexpr EventKind kSetBit{"setbit", NotifyClass::kString, 60};
inline constexpr EventKind kPfAdd{"pfadd", NotifyClass::kString, 61};

inline constexpr EventKind kHSet{"hset", NotifyClass::kHash, 15};
inline constexpr EventKind kHIncrBy{"hincrby", NotifyClass::kHash, 16};
inline constexpr EventKind kHIncrByFloat{"hincrbyfloat", NotifyClass::kHash, 17};
inline constexpr EventKind kHDel{"hdel", NotifyClass::kHash, 18};
inline constexpr EventKind kHExpire{"hexpire", NotifyClass::kHash, 19};
inline constexpr EventKind kHPersist{"hpersist", NotifyClass::kHash, 20};
inline constexpr EventKind kHExpired{"hexpired", NotifyClass::kHash, 21};
inline constexpr EventKind kSAdd{"sadd", NotifyClass::kSet, 22};
inline constexpr EventKind kSRem{"srem", NotifyClass::kSet, 23};
inline constexpr EventKind kSPop{"spop", NotifyClass::kSet, 24};
inline constexpr EventKind kSInterStore{"sinterstore", NotifyClass::kSet, 25};
inline constexpr EventKind kSUnionStore{"sunionstore", NotifyClass::kSet, 26};
inline constexpr EventKind kSDiffStore{"sdiffstore", NotifyClass::kSet, 27};
inline constexpr EventKind kZAdd{"zadd", NotifyClass::kZset, 28};
inline constexpr EventKind kZIncr{"zincr", NotifyClass::kZset, 29};
inline constexpr EventKind kZRem{"zrem", NotifyClass::kZset, 30};
inline constexpr EventKind kZRemRangeByScore{"zremrangebyscore", NotifyClass::kZset, 31};
inline constexpr EventKind kZRemRangeByRank{"zremrangebyrank", NotifyClass::kZset, 32};
inline constexpr EventKind kZRemRangeByLex{"zremrangebylex", NotifyClass::kZset, 33};
inline constexpr EventKind kZPopMin{"zpopmin", NotifyClass::kZset, 34};
inline constexpr EventKind kZPopMax{"zpopmax", NotifyClass::kZset, 35};
inline constexpr EventKind kZUnionStore{"zunionstore", NotifyClass::kZset, 36};
inline constexpr EventKind kZInterStore{"zinterstore", NotifyClass::kZset, 37};
inline constexpr EventKind kZDiffStore{"zdiffstore", NotifyClass::kZset, 38};
inline constexpr EventKind kZRangeStore{"zrangestore", NotifyClass::kZset, 39};
inline constexpr EventKind kGeoSearchStore{"geosearchstore", NotifyClass::kZset, 40};
inline constexpr EventKind kGeoRadiusStore{"georadiusstore", NotifyClass::kZset, 41};
inline constexpr EventKind kLPush{"lpush", NotifyClass::kList, 42};
inline constexpr EventKind kRPush{"rpush", NotifyClass::kList, 43};
inline constexpr EventKind kLPop{"lpop", NotifyClass::kList, 44};
inline constexpr EventKind kRPop{"rpop", NotifyClass::kList, 45};
inline constexpr EventKind kLInsert{"linsert", NotifyClass::kList, 46};
inline constexpr EventKind kLSet{"lset", NotifyClass::kList, 47};
inline constexpr EventKind kLRem{"lrem", NotifyClass::kList, 48};
inline constexpr EventKind kLTrim{"ltrim", NotifyClass::kList, 49};
inline constexpr EventKind kSortStore{"sortstore", NotifyClass::kList, 50};
inline constexpr EventKind kXAdd{"xadd", NotifyClass::kStream, 51};
inline constexpr EventKind kXTrim{"xtrim", NotifyClass::kStream, 52};
inline constexpr EventKind kXDel{"xdel", NotifyClass::kStream, 53};
inline constexpr EventKind kXSetId{"xsetid", NotifyClass::kStream, 54};
inline constexpr EventKind kXGroupCreate{"xgroup-create", NotifyClass::kStream, 55};
inline constexpr EventKind kXGroupCreateConsumer{"xgroup-createconsumer", NotifyClass::kStream, 56};
inline constexpr EventKind kXGroupSetId{"xgroup-setid", NotifyClass::kStream, 57};
inline constexpr EventKind kXGroupDestroy{"xgroup-destroy", NotifyClass::kStream, 58};
inline constexpr EventKind kXGroupDelConsumer{"xgroup-delconsumer", NotifyClass::kStream, 59};

inline constexpr EventKind kMoveFrom{"move_from", NotifyClass::kGeneric, 62};
inline constexpr EventKind kMoveTo{"move_to", NotifyClass::kGeneric, 63};
inline constexpr EventKind kSwapDb{"swapdb", NotifyClass::kNone, 64};
inline constexpr EventKind kEvicted{"evicted", NotifyClass::kEvicted, 65};

inline constexpr EventKind kAll[] = {kSet,
                                     kSetRange,
                                     kAppend,
                                     kIncrBy,
                                     kIncrByFloat,
                                     kDel,
                                     kFlushed,
                                     kExpire,
                                     kPersist,
                                     kRenameFrom,
                                     kRenameTo,
                                     kCopyTo,
                                     kRestore,
                                     kExpired,
                                     kHSet,
                                     kHIncrBy,
                                     kHIncrByFloat,
                                     kHDel,
                                     kHExpire,
                                     kHPersist,
                                     kHExpired,
                                     kSAdd,
                                     kSRem,
                                     kSPop,
                                     kSInterStore,
                                     kSUnionStore,
                                     kSDiffStore,
                                     kZAdd,
                                     kZIncr,
                                     kZRem,
                                     kZRemRangeByScore,
                                     kZRemRangeByRank,
                                     kZRemRangeByLex,
                                     kZPopMin,
                                     kZPopMax,
                                     kZUnionStore,
                                     kZInterStore,
                                     kZDiffStore,
                                     kZRangeStore,
                                     kGeoSearchStore,
                                     kGeoRadiusStore,
                                     kLPush,
                                     kRPush,
                                     kLPop,
                                     kRPop,
                                     kLInsert,
                                     kLSet,
                                     kLRem,
                                     kLTrim,
                                     kSortStore,
                                     kSetBit,
                                     kPfAdd,
                                     kXAdd,
                                     kXTrim,
                                     kXDel,
                                     kXSetId,
                                     kXGroupCreate,
                                     kXGroupCreateConsumer,
                                     kXGroupSetId,
                                     kXGroupDestroy,
                                     kXGroupDelConsumer,
                                     kMoveFrom,
                                     kMoveTo,
                                     kSwapDb,
                                     kEvicted};

// Redis notifies once for each command, but each changed element is an event. The later ones have
// this bit in their number, and are not notified of.
inline constexpr uint8_t kRepeated = 0x80;

constexpr EventKind repeated(const EventKind& kind) {
  return {kind.name, NotifyClass::kNone, static_cast<uint8_t>(kind.number | kRepeated)};
}

constexpr auto by_number() {
  std::array<EventKind, 256> kinds{};
  for (const EventKind& kind : kAll) {
    kinds[kind.number] = kind;
    kinds[kind.number | kRepeated] = repeated(kind);
  }
  return kinds;
}
inline constexpr std::array<EventKind, 256> kByNumber = by_number();

// The kind of a change, as it is when it is not repeated.
constexpr const EventKind& first_of(const EventKind& kind) {
  return kByNumber[kind.number & (kRepeated - 1U)];
}

// Notices: Redis keyspace notifications that do not report a change. They are not in the history,
// and have the id of the next change.
inline constexpr EventKind kKeyMiss{"keymiss", NotifyClass::kKeyMiss};
inline constexpr EventKind kNewKey{"new", NotifyClass::kNewKey};
inline constexpr EventKind kOverwritten{"overwritten", NotifyClass::kOverwritten};
inline constexpr EventKind kTypeChanged{"type_changed", NotifyClass::kTypeChanged};
// Its value is packed strings: the name of an event, and the fields of one command that had it.
inline constexpr EventKind kHashFields{"fields", NotifyClass::kHash};
}  // namespace events

// nullptr if there is no such number.
constexpr const EventKind* find_event_kind(uint64_t number) {
  if (number >= events::kByNumber.size() || events::kByNumber[number].name.empty()) return nullptr;
  return &events::kByNumber[number];
}

// The longest string that an event carries. If the operator has set a limit for values, that is
// every string within it.
constexpr uint64_t event_string_bytes_max(uint64_t value_bytes_max) {
  constexpr uint64_t kUsually = 8 << 20;
  constexpr uint64_t kRedisStringBytesMax = 512 << 20;
  return value_bytes_max == kRedisStringBytesMax || value_bytes_max < kUsually ? kUsually
                                                                               : value_bytes_max;
}

// Points into its source: a batch, or a row of the history.
struct HistoryEvent {
  EventId id;
  const EventKind* kind = nullptr;  // one of events::kAll, or a notice
  std::string_view key;
  std::optional<std::string_view> value;  // the key's new value, if the change set one
  bool ends_revision = false;             // only known for events read from a row
  uint64_t stamp = 0;                     // of its entry; the same
  // Only for events read from a row; see history_values.h. A delta stands for the value.
  std::string_view delta = {};
  std::string_view snapshot = {};
  std::string_view previous = {};  // see previous.h
  // Only for events of a full batch: it lacks its value, and the repeated events behind it may be
  // missing. That is enough to know that the key has changed, but not for a watch.
  bool abridged = false;
  bool is_notice() const { return kind->number == 0; }
};

// The notices that a batch collects.
struct WantedNotices {
  bool misses = false;
  bool new_keys = false;
  bool replaced_values = false;
  bool hash_fields = false;
};

// The most that a node lets a batch take before it is full.
inline constexpr size_t kEventBatchBytesMax = 64 << 20;

// Events in the order of their ids. One thread creates them and another reads them, so their keys
// and values share one buffer instead of being allocated one by one. Consecutive events of a key
// share its name. A batch that has reached `bytes_max` is full, and abridges further events. Once
// these take half as much again, it overflows.
class EventBatch {
 public:
  // Only collects events of the keys in `interest`, which must outlive the batch. nullptr collects
  // the events of all keys.
  explicit EventBatch(const KeyInterest* interest = nullptr, WantedNotices notices = {},
                      size_t bytes_max = SIZE_MAX)
      : interest_(interest), notices_(notices), bytes_max_(bytes_max) {}

  // The events of other keys are collected too, in case somebody begins to listen meanwhile. They
  // may take half of the room.
  void keep_all() { keeps_all_ = true; }
  // Removes those of them that nobody listens to now.
  void drop_unwanted();
  bool has_listeners() const { return interest_ == nullptr || interest_->any(); }
  void add(EventId id, const EventKind& kind, std::string_view key,
           std::optional<std::string_view> value);
  // `notice` is one of the constants itself. It is dropped unless the batch collects it.
  void add_notice(EventId before, const EventKind& notice, std::string_view key,
                  std::string_view value = {});
  const WantedNotices& notices() const { return notices_; }
  // Whether the next event, a small change of a long string, needs the whole string as its value.
  bool wants_long_value(std::string_view key);
  // Events or such values would take too much memory, so some are missing. The events must not be
  // passed on.
  bool overflowed() const { return overflowed_; }
  void overflow() { overflowed_ = true; }
  size_t size() const { return events_.size(); }
  bool empty() const { return events_.empty(); }
  size_t bytes() const {
    return bytes_.size() + events_.size() * sizeof(Piece) + without_value_bytes_;
  }
  // Whether an event or a value was dropped that a newer listener in `interest` may want.
  bool may_lack_wanted() const;
  // Valid until the batch changes.
  HistoryEvent operator[](size_t number) const;
  // Removes all events after the first `size`.
  void cut(size_t size);
  void clear() { cut(0); }

  class Iterator {
   public:
    Iterator(const EventBatch& batch, size_t number) : batch_(&batch), number_(number) {}
    HistoryEvent operator*() const { return (*batch_)[number_]; }
    Iterator& operator++() {
      ++number_;
      return *this;
    }
    bool operator==(const Iterator& other) const { return number_ == other.number_; }

   private:
    const EventBatch* batch_;
    size_t number_;
  };
  Iterator begin() const { return {*this, 0}; }
  Iterator end() const { return {*this, size()}; }

 private:
  struct Piece {
    EventId id;
    const EventKind* kind = nullptr;
    size_t key_at = 0;      // in bytes_; it may be that of the previous piece
    size_t value_size = 0;  // the value ends at `end`
    size_t end = 0;
    uint32_t key_size = 0;
    bool has_value = false;
    bool abridged = false;
  };

  bool is_full() const { return bytes() >= bytes_max_; }
  bool keeps(std::string_view key) const;
  std::string_view key_of(const Piece& piece) const {
    return {bytes_.data() + piece.key_at, piece.key_size};
  }
  bool is_last_key(std::string_view key) const {
    return !events_.empty() && key_of(events_.back()) == key;
  }
  void append(EventId id, const EventKind& kind, std::string_view key,
              std::optional<std::string_view> value, bool abridged = false);

  const KeyInterest* interest_;
  WantedNotices notices_;
  size_t bytes_max_;
  size_t full_at_ = 0;  // bytes() when it became full
  bool keeps_all_ = false;
  bool dropped_any_ = false;
  bool overflowed_ = false;
  std::vector<std::string> without_value_;  // keys whose long value nobody wanted
  size_t without_value_bytes_ = 0;
  std::vector<Piece> events_;
  std::string bytes_;
};

}  // namespace kvorum::command
