// KeyUses: when and how often the keys of databases with an eviction policy were used. It is not
// replicated, and nothing in the state depends on it. Each member notes the writes that it executes
// and the reads of its clients, and tells the others of those reads.
//
// Any thread may use it without a lock. It is approximate: a key may be forgotten or mistaken for
// another, and of two simultaneous uses one may be lost.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/function_ref.h"

namespace kvorum::command {

struct CacheRules;

class KeyUses {
 public:
  // Stands for a key of one database.
  using Id = uint64_t;
  // `hash`: see cache_hash().
  static Id id_of(uint32_t database, uint64_t hash);
  static Id id_of(std::string_view qualified_key);

  struct Use {
    uint64_t idle_ms = 0;
    uint8_t frequency = 0;  // logarithmic, as in Redis
    bool is_known = false;  // otherwise the key was not used since this node began to note uses
  };

  // Options. See lfu-log-factor and lfu-decay-time in Redis.
  void set_counting(uint64_t log_factor, uint64_t decay_minutes);
  void set_bytes_max(uint64_t bytes) { bytes_max_.store(bytes, std::memory_order_relaxed); }
  void set_has_peers(bool has) { has_peers_.store(has, std::memory_order_relaxed); }
  // For the applier only. Makes room for about so many keys, in the databases that have a policy.
  void follow(const CacheRules& rules, uint64_t keys, UnixMillis now);

  bool notes_any() const { return writes_.load(std::memory_order_relaxed) != 0; }
  // These two may also be true for a high database without a policy.
  bool notes_reads(uint32_t database) const { return has(reads_, database); }
  bool notes_writes(uint32_t database) const { return has(writes_, database); }

  // A command has looked at the value. `only_here`: the other members do not execute it.
  void read(Id id, UnixMillis now, uint64_t random, bool only_here);
  void written(Id id, UnixMillis now);
  void removed(Id id);
  // For RESTORE, which may bring either figure.
  void set(Id id, UnixMillis now, uint64_t idle_s, std::optional<uint8_t> frequency);
  Use use_of(Id id, UnixMillis now) const;

  // For a restart; empty if no database has a policy. recall() comes before other threads.
  //   memory = began_at:u64le (slot:u64le)*      the slots of all buckets
  std::string memory() const;
  // `read` fills its argument with the next bytes, or returns false.
  void recall(uint64_t memory_bytes, FunctionRef<bool(std::span<char> next)> read);

  // The reads that the other members have not heard of. One thread may take them. If it is late,
  // the oldest are lost.
  //   news = (id:u64le)*      the lowest bit says that the frequency has grown
  size_t news_waiting() const { return news_end_.load(std::memory_order_relaxed) - news_taken_; }
  std::string take_news(size_t reads_max);
  void hear(std::string_view news, UnixMillis now);

 private:
  using Slot = std::atomic<uint64_t>;  // 0, or an Entry
  struct Entry;
  static constexpr size_t kSlotsInBucket = 8;
  struct alignas(64) Bucket {
    std::array<Slot, kSlotsInBucket> slots{};
  };
  static constexpr size_t kSegmentsMax = 20;
  static constexpr size_t kNewsMax = size_t{1} << 15;

  static uint64_t bit_of(uint32_t database) { return uint64_t{1} << std::min(database, 63U); }
  static bool has(const std::atomic<uint64_t>& databases, uint32_t database) {
    return (databases.load(std::memory_order_acquire) & bit_of(database)) != 0;
  }

  void make_table(UnixMillis now);
  // False if it may not.
  bool grow();
  Bucket& bucket_at(uint64_t number) const;
  // Null before the table exists.
  Bucket* bucket_of(Id id) const;
  // Calls `change(Entry&)` for the key, which gets a slot if it has none.
  template <class Change>
  void update(Id id, UnixMillis now, const Change& change);
  uint8_t decayed(uint8_t frequency, uint64_t idle_ms, UnixMillis now) const;

  std::atomic<uint64_t> reads_{0};  // a bit for each database
  std::atomic<uint64_t> writes_{0};
  std::atomic<uint64_t> log_factor_{10};
  std::atomic<uint64_t> decay_minutes_{1};
  std::atomic<uint64_t> bytes_max_{uint64_t{16} << 20};
  std::atomic<bool> has_peers_{false};
  std::atomic<UnixMillis> began_at_{0};
  // The table doubles by getting another segment, so a bucket never moves.
  std::atomic<uint64_t> buckets_{0};
  std::array<std::unique_ptr<Bucket[]>, kSegmentsMax> segments_;
  std::unique_ptr<Slot[]> news_;  // a ring
  std::atomic<uint64_t> news_end_{0};
  uint64_t news_taken_ = 0;
};

}  // namespace kvorum::command
