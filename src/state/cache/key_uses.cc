#include "state/cache/key_uses.h"

#include <bit>

#include "base/bytes.h"
#include "base/splitmix64.h"
#include "state/cache/cache_index.h"
#include "state/cache/cache_rules.h"
#include "state/database.h"

namespace kvorum::command {
namespace {

constexpr auto kRelaxed = std::memory_order_relaxed;
constexpr int kFirstSegmentBits = 10;
constexpr uint64_t kFirstSegmentBuckets = uint64_t{1} << kFirstSegmentBits;
constexpr uint64_t kUseTickMs = 8;
constexpr uint64_t kMinuteMs = 60'000;
constexpr uint8_t kNewKeyFrequency = 5;

// The lowest bit of an id is free for the news. The next ones choose the bucket.
uint64_t bucket_bits_of(KeyUses::Id id) {
  return id >> 1;
}

}  // namespace

// The tag has the bits of the id that a larger table would use to choose the bucket.
struct KeyUses::Entry {
  static uint32_t tag_of(Id id) {
    constexpr uint32_t kUsed = 1 << 23;
    return (static_cast<uint32_t>(bucket_bits_of(id) >> kFirstSegmentBits) & (kUsed - 1)) | kUsed;
  }
  static Entry of(uint64_t packed) {
    return {static_cast<uint32_t>(packed >> 40), static_cast<uint32_t>(packed >> 8),
            static_cast<uint8_t>(packed)};
  }
  uint64_t packed() const { return uint64_t{tag} << 40 | uint64_t{tick} << 8 | frequency; }

  // Ticks wrap around after a year. The time of another thread may be a little ahead.
  uint64_t idle_ms(UnixMillis now) const {
    constexpr uint32_t kAhead = UINT32_MAX - (1 << 20);
    const uint32_t ticks = static_cast<uint32_t>(now / kUseTickMs) - tick;
    return ticks > kAhead ? 0 : ticks * kUseTickMs;
  }

  uint32_t tag = 0;
  uint32_t tick = 0;  // of the last use
  uint8_t frequency = 0;
};

KeyUses::Id KeyUses::id_of(uint32_t database, uint64_t hash) {
  uint64_t state = database;
  return (hash ^ splitmix64(state)) & ~uint64_t{1};
}

KeyUses::Id KeyUses::id_of(std::string_view qualified_key) {
  const auto [database, key] = split_key(qualified_key);
  return id_of(database, cache_hash(key));
}

void KeyUses::set_counting(uint64_t log_factor, uint64_t decay_minutes) {
  log_factor_.store(log_factor, kRelaxed);
  decay_minutes_.store(decay_minutes, kRelaxed);
}

void KeyUses::follow(const CacheRules& rules, uint64_t keys, UnixMillis now) {
  uint64_t reads = 0;
  uint64_t writes = 0;
  const auto add = [&](uint64_t bits, EvictionPolicy policy) {
    if (policy != EvictionPolicy::kNone) writes |= bits;
    if (policy != EvictionPolicy::kNone && !goes_by_writes(policy)) reads |= bits;
  };
  uint64_t own = 0;
  if (rules.options.databases) {
    for (const DatabaseLimit& each : *rules.options.databases) {
      own |= bit_of(each.database);
      add(bit_of(each.database), each.limit.policy);
    }
  }
  add(~own | bit_of(kDatabasesMax), rules.shared_limit().policy);
  if (writes != 0 && buckets_.load(kRelaxed) == 0) make_table(now);
  while (writes != 0 && keys > buckets_.load(kRelaxed) * kSlotsInBucket / 2 && grow()) {
  }
  if (reads != reads_.load(kRelaxed)) reads_.store(reads);
  if (writes != writes_.load(kRelaxed)) writes_.store(writes);
}

void KeyUses::make_table(UnixMillis now) {
  began_at_.store(now, kRelaxed);
  news_ = std::make_unique<Slot[]>(kNewsMax);
  segments_[0] = std::make_unique<Bucket[]>(kFirstSegmentBuckets);
  buckets_.store(kFirstSegmentBuckets, std::memory_order_release);
}

bool KeyUses::grow() {
  const uint64_t buckets = buckets_.load(kRelaxed);
  if (segments_.back() != nullptr || 2 * buckets * sizeof(Bucket) > bytes_max_.load(kRelaxed)) {
    return false;
  }
  const int segment = std::countr_zero(buckets) - kFirstSegmentBits + 1;
  const auto& added = segments_[static_cast<size_t>(segment)] = std::make_unique<Bucket[]>(buckets);
  for (uint64_t number = 0; number < buckets; ++number) {
    for (size_t place = 0; place < kSlotsInBucket; ++place) {
      Slot& slot = bucket_at(number).slots[place];
      const uint64_t packed = slot.load(kRelaxed);
      if ((Entry::of(packed).tag >> (segment - 1) & 1) == 0) continue;
      added[number].slots[place].store(packed, kRelaxed);
      slot.store(0, kRelaxed);
    }
  }
  buckets_.store(2 * buckets, std::memory_order_release);
  return true;
}

KeyUses::Bucket& KeyUses::bucket_at(uint64_t number) const {
  if (number < kFirstSegmentBuckets) return segments_[0][number];
  const uint64_t first = std::bit_floor(number);
  const int segment = std::countr_zero(first) - kFirstSegmentBits + 1;
  return segments_[static_cast<size_t>(segment)][number - first];
}

KeyUses::Bucket* KeyUses::bucket_of(Id id) const {
  const uint64_t buckets = buckets_.load(std::memory_order_acquire);
  return buckets == 0 ? nullptr : &bucket_at(bucket_bits_of(id) & (buckets - 1));
}

// In a full bucket, the key replaces the one that was idle longest.
template <class Change>
void KeyUses::update(Id id, UnixMillis now, const Change& change) {
  Bucket* const bucket = bucket_of(id);
  if (bucket == nullptr) return;
  const auto tick = static_cast<uint32_t>(now / kUseTickMs);
  Entry entry{Entry::tag_of(id), tick, kNewKeyFrequency};
  Slot* chosen = bucket->slots.data();
  uint64_t longest_idle_ms = 0;
  bool is_new = true;
  for (Slot& slot : bucket->slots) {
    const Entry found = Entry::of(slot.load(kRelaxed));
    const uint64_t idle_ms = found.tag == 0 ? UINT64_MAX : found.idle_ms(now);
    if (found.tag == entry.tag) {
      entry.frequency = decayed(found.frequency, idle_ms, now);
      if (idle_ms == 0) entry.tick = found.tick;
      is_new = false;
    } else if (idle_ms <= longest_idle_ms) {
      continue;
    }
    chosen = &slot;
    longest_idle_ms = idle_ms;
    if (!is_new) break;
  }
  change(entry);
  if (entry.packed() != chosen->load(kRelaxed)) chosen->store(entry.packed(), kRelaxed);
}

uint8_t KeyUses::decayed(uint8_t frequency, uint64_t idle_ms, UnixMillis now) const {
  const uint64_t minutes = now / kMinuteMs - (now - std::min(now, idle_ms)) / kMinuteMs;
  const uint64_t period = decay_minutes_.load(kRelaxed);
  if (minutes == 0 || period == 0) return frequency;
  return static_cast<uint8_t>(frequency - std::min<uint64_t>(frequency, minutes / period));
}

void KeyUses::read(Id id, UnixMillis now, uint64_t random, bool only_here) {
  const bool tells = only_here && has_peers_.load(kRelaxed);
  const bool was_idle = tells && use_of(id, now).idle_ms > 0;
  bool grows = false;
  update(id, now, [&](Entry& entry) {
    const uint64_t above_new = entry.frequency - std::min(entry.frequency, kNewKeyFrequency);
    grows =
        entry.frequency < UINT8_MAX && random % (above_new * log_factor_.load(kRelaxed) + 1) == 0;
    if (grows) ++entry.frequency;
  });
  if (!tells || !(grows || was_idle)) return;
  news_[news_end_.fetch_add(1) % kNewsMax].store(id | (grows ? 1 : 0), kRelaxed);
}

void KeyUses::written(Id id, UnixMillis now) {
  update(id, now, [](Entry& /*entry*/) {});
}

void KeyUses::removed(Id id) {
  Bucket* const bucket = bucket_of(id);
  if (bucket == nullptr) return;
  for (Slot& slot : bucket->slots) {
    if (Entry::of(slot.load(kRelaxed)).tag == Entry::tag_of(id)) slot.store(0, kRelaxed);
  }
}

void KeyUses::set(Id id, UnixMillis now, uint64_t idle_s, std::optional<uint8_t> frequency) {
  constexpr uint64_t kIdleSecondsMax = uint64_t{365} * 86'400;
  update(id, now, [&](Entry& entry) {
    entry.tick -= static_cast<uint32_t>(std::min(idle_s, kIdleSecondsMax) * 1000 / kUseTickMs);
    entry.frequency = frequency.value_or(kNewKeyFrequency);
  });
}

KeyUses::Use KeyUses::use_of(Id id, UnixMillis now) const {
  if (const Bucket* const bucket = bucket_of(id)) {
    for (const Slot& slot : bucket->slots) {
      const Entry found = Entry::of(slot.load(kRelaxed));
      if (found.tag != Entry::tag_of(id)) continue;
      return {found.idle_ms(now), decayed(found.frequency, found.idle_ms(now), now), true};
    }
  }
  const UnixMillis began_at = began_at_.load(kRelaxed);
  const uint64_t idle_ms = began_at == 0 ? 0 : now - std::min(now, began_at);
  return {idle_ms, decayed(kNewKeyFrequency, idle_ms, now), false};
}

std::string KeyUses::memory() const {
  std::string bytes;
  if (!notes_any()) return bytes;
  const uint64_t buckets = buckets_.load(std::memory_order_acquire);
  bytes.reserve(sizeof(UnixMillis) + buckets * sizeof(Bucket));
  ByteWriter writer(bytes);
  writer.u64_le(began_at_.load(kRelaxed));
  for (uint64_t number = 0; number < buckets; ++number) {
    for (const Slot& slot : bucket_at(number).slots) writer.u64_le(slot.load(kRelaxed));
  }
  return bytes;
}

// Any bytes are valid slots. If the table has to be smaller now, several buckets become one.
void KeyUses::recall(uint64_t memory_bytes, FunctionRef<bool(std::span<char> next)> read) {
  const uint64_t saved = memory_bytes / sizeof(Bucket);
  const bool is_whole = memory_bytes % sizeof(Bucket) == sizeof(UnixMillis) &&
                        std::has_single_bit(saved) && saved >= kFirstSegmentBuckets;
  std::string part(sizeof(UnixMillis), '\0');
  if (!is_whole || !read(part)) return;
  make_table(get_u64_le(part.data()));
  while (buckets_.load(kRelaxed) < saved && grow()) {
  }
  part.resize(kFirstSegmentBuckets * sizeof(Bucket));
  for (uint64_t first = 0; first < saved && read(part); first += kFirstSegmentBuckets) {
    for (size_t at = 0; at < part.size(); at += sizeof(Slot)) {
      auto& slots = bucket_at((first + at / sizeof(Bucket)) % buckets_.load(kRelaxed)).slots;
      const auto free =
          std::ranges::find_if(slots, [](const Slot& slot) { return slot.load(kRelaxed) == 0; });
      if (free != slots.end()) free->store(get_u64_le(&part[at]), kRelaxed);
    }
  }
}

std::string KeyUses::take_news(size_t reads_max) {
  std::string news;
  const uint64_t end = news_end_.load(std::memory_order_acquire);
  news_taken_ = std::max(news_taken_, end - std::min<uint64_t>(end, kNewsMax));
  ByteWriter writer(news);
  for (; news_taken_ < end && reads_max > 0; ++news_taken_, --reads_max) {
    if (const uint64_t id = news_[news_taken_ % kNewsMax].exchange(0, kRelaxed)) writer.u64_le(id);
  }
  return news;
}

void KeyUses::hear(std::string_view news, UnixMillis now) {
  for (; news.size() >= sizeof(Id); news.remove_prefix(sizeof(Id))) {
    const uint64_t told = get_u64_le(news.data());
    update(told, now, [told](Entry& entry) {
      if ((told & 1) != 0 && entry.frequency < UINT8_MAX) ++entry.frequency;
    });
  }
}

}  // namespace kvorum::command
