// StreamGroup: a consumer group of a stream. It knows which entry was delivered last, its
// consumers, and the pending entries: those that a consumer got and has not acknowledged. Each of
// them is a row, so the cost of a command only depends on the entries it is about.
#pragma once

#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/function_ref.h"
#include "state/collection/stream.h"

namespace kvorum::command {

// Holds the pending entries that were released (XNACK). It has no name and is not listed.
inline constexpr uint32_t kNoConsumer = std::numeric_limits<uint32_t>::max();

struct PendingEntry {
  uint32_t consumer = 0;
  UnixMillis delivered = 0;
  uint64_t deliveries = 0;
  uint64_t rank = 0;  // orders the deliveries of one millisecond; set by the group

  bool released() const { return consumer == kNoConsumer; }
  uint64_t idle_ms(UnixMillis now) const { return now > delivered ? now - delivered : 0; }
};

struct StreamConsumer {
  std::string name;
  UnixMillis seen = 0;
  UnixMillis active = 0;  // when it last got an entry; 0: never
  uint64_t pending = 0;
};

// The number of entries that were ever added up to this one, if that can be told without counting.
std::optional<int64_t> entries_up_to(const Stream::Head& stream, StreamId id);

//   body   = 'g' group -> number:varint last:id read:varint pending:varint
//                         consumers:varint consumers-made:varint   read: 0 if unknown, else 1 more
//                         [next-rank:varint ['u']]                 u: there is no time index yet
//          | 'r' number:u32be row                                  number: of the group
//   row    = 'c' name -> consumer:u32be
//          | 'n' consumer:u32be -> seen:varint active:varint pending:varint name   active 0: never
//          | 'p' id -> consumer:u32be delivered:varint deliveries:varint [rank:varint]
//          | 'q' consumer:u32be id -> nothing                      a consumer's pending entries
//          | 't' delivered:u64be rank:u64be id -> nothing          the time index
//
// A group counts ranks once it has released entries, and gets its time index when it first looks
// for idle ones, so other groups pay for neither. The index may lack entries that are no longer in
// the stream.
class StreamGroup {
 public:
  // The stream must exist as long as its group.
  static std::optional<StreamGroup> find(Stream& stream, std::string_view name);
  // There must be no group with this name. Call save() and finish the stream.
  static StreamGroup create(StreamWriter& stream, std::string_view name);
  // The group must exist. Its rows are removed later, in steps.
  static void destroy(Keyspace& keys, StreamEdit& stream, std::string_view name);

  using Visit = FunctionRef<void(std::string_view name, StreamGroup& group)>;
  static void for_each(Stream& stream, const Visit& visit);

  StreamId last() const { return last_; }
  // How many entries the group has read; nullopt if unknown.
  std::optional<int64_t> read() const { return read_; }
  void set_progress(StreamId last, std::optional<int64_t> read);
  // An entry is delivered, in the order of ids.
  void pass(const Stream::Head& stream, StreamId id);
  // How many entries of the stream the group has not read yet; nullopt if unknown.
  std::optional<int64_t> lag(const Stream::Head& stream, FeatureLevel level) const;

  uint64_t consumers() const { return consumers_; }
  std::optional<uint32_t> find_consumer(std::string_view name);
  uint32_t add_consumer(std::string_view name, UnixMillis now);
  // Removes its pending entries too, which takes time for each of them.
  void remove_consumer(uint32_t consumer);
  // To change one, use edit_consumer(), whose result may lack the name. Valid until the consumer is
  // removed.
  const StreamConsumer& consumer(uint32_t number);
  StreamConsumer& edit_consumer(uint32_t number);
  // In the order of names.
  using VisitConsumer = FunctionRef<void(uint32_t number, const StreamConsumer& consumer)>;
  void for_each_consumer(const VisitConsumer& visit);
  // Reads only those that have pending entries.
  void for_each_busy_consumer(const VisitConsumer& visit);

  uint64_t pending() const { return pending_; }
  std::optional<PendingEntry> find_pending(StreamId id);
  // Adds the entry, or replaces what is known about it.
  void put_pending(StreamId id, const PendingEntry& entry);
  // Returns whether it was pending.
  bool erase_pending(StreamId id);
  // From an id on, until `visit` returns false. `visit` may change the entry.
  using VisitPending = FunctionRef<bool(StreamId id, const PendingEntry& entry)>;
  void for_each_pending(StreamId from, const VisitPending& visit);
  void for_each_pending_of(uint32_t consumer, StreamId from, const VisitPending& visit);
  // The last one. There must be one.
  StreamId last_pending();

  // Makes the entry pending for no consumer, and idle since time 0.
  void release(StreamId id, uint64_t deliveries);
  uint64_t released() { return has_ranks() ? consumer(kNoConsumer).pending : 0; }
  // For writes: pending entries that are in the stream and have been idle for so long, the longest
  // first. If they are many, only the first ones are held.
  struct Idle {
    uint64_t count = 0;
    std::vector<StreamId> first;
  };
  // `most` must be positive.
  Idle find_idle(Stream& stream, UnixMillis now, uint64_t idle_ms, uint64_t most);
  // `claim` must call put_pending() for its entry.
  void claim_idle(Stream& stream, const Idle& idle, const FunctionRef<void(StreamId)>& claim);
  // For reads: the entries that find_idle() would consider, until `visit` returns false.
  void for_each_maybe_idle(UnixMillis now, uint64_t idle_ms,
                           const FunctionRef<bool(StreamId)>& visit);

  // Call this after changes.
  void save();
  // A group that is kept for long can give up its name, which it only needs for save().
  void set_name(std::string name) { name_.swap(name); }

 private:
  struct Cached {
    StreamConsumer consumer;
    bool changed = false;
    bool lacks_name = false;  // it is long, and nobody has asked for it
  };

  StreamGroup(Body& body, std::string_view name) : body_(body), name_(name) {}
  void read_state(std::string_view state);
  Joined row(char part, std::string_view key = {}) const;
  Joined consumer_row(char part, uint32_t consumer) const;
  Joined pending_row_of(uint32_t consumer, StreamId id) const;
  Cached& cached(uint32_t number);
  std::string stored_name_of(uint32_t consumer);
  bool has_ranks() const { return next_rank_ != 0; }
  void need_time_index();
  Joined time_row(StreamId id, const PendingEntry& entry) const;
  void erase_time_row(StreamId id, const PendingEntry& entry);

  Body& body_;
  std::string name_;
  uint32_t number_ = 0;
  StreamId last_;
  std::optional<int64_t> read_;
  uint64_t pending_ = 0;
  uint64_t consumers_ = 0;
  uint32_t consumers_made_ = 0;
  uint64_t next_rank_ = 0;
  bool has_time_index_ = false;  // implies has_ranks()
  std::map<uint32_t, Cached> cache_;
};

}  // namespace kvorum::command
