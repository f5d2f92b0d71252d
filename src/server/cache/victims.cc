#include "server/cache/victims.h"

#include <algorithm>
#include <functional>

#include "base/splitmix64.h"
#include "state/cache/cache_index.h"
#include "state/database.h"

namespace kvorum::server {

namespace {

// They are compared together, which finds worse keys than so many small samples would.
constexpr uint64_t kVictimsInRound = 32;

}  // namespace

uint64_t Victims::choose(const Source& source, uint64_t wanted_bytes,
                         std::vector<Victim>& victims) {
  const uint64_t samples = goes_by_chance(source.pool.limit.policy) ? 1 : source.samples;
  candidates_.clear();
  keys_.clear();
  // Each cache gets its share of the sample, rounded up or down by chance.
  for (const command::CacheIndex& index : source.caches.indexes) {
    if (!source.caches.is_in(source.pool, index) || index.evictable == 0) continue;
    const uint64_t all = source.pool.evictable;
    sample(source, index,
           (kVictimsInRound * samples * index.evictable + splitmix64(random_) % all) / all);
  }
  const size_t count = (candidates_.size() + samples - 1) / samples;
  std::ranges::partial_sort(candidates_, candidates_.begin() + static_cast<ptrdiff_t>(count),
                            std::greater(), &Candidate::rank);
  uint64_t bytes = 0;
  for (size_t i = 0; i < count && bytes < wanted_bytes; ++i) {
    const Candidate& worst = candidates_[i];
    if (!chosen_.insert(worst.id).second) continue;
    const std::string_view key = std::string_view(keys_).substr(worst.key_at, worst.key_bytes);
    victims.push_back({command::qualify(worst.database, key), worst.id, worst.bytes});
    bytes += worst.bytes;
  }
  return bytes;
}

void Victims::sample(const Source& source, const command::CacheIndex& index, uint64_t count) {
  const auto add = [&](uint64_t hash, std::string_view key, const command::IndexedKey& row) {
    const command::KeyUses::Id id = command::KeyUses::id_of(index.database, hash);
    if (chosen_.contains(id)) return;
    candidates_.push_back({rank_of(source, id, row.deadline), id, row.bytes, index.database,
                           keys_.size(), key.size()});
    keys_.append(key);
  };
  command::sample_index(source.view, index, hands_[index.database], count, add);
}

uint64_t Victims::rank_of(const Source& source, command::KeyUses::Id id,
                          UnixMillis deadline) const {
  constexpr int kIdleBits = 48;
  constexpr uint64_t kIdleMax = (uint64_t{1} << kIdleBits) - 1;
  const EvictionPolicy policy = source.pool.limit.policy;
  if (policy == EvictionPolicy::kVolatileTtl) return ~deadline;
  if (goes_by_chance(policy)) {
    uint64_t state = id ^ random_;
    return splitmix64(state);
  }
  const command::KeyUses::Use use = uses_.use_of(id, source.now);
  const uint64_t idle = use.is_known ? use.idle_ms : kIdleMax;
  return goes_by_frequency(policy) ? (uint64_t{UINT8_MAX} - use.frequency) << kIdleBits | idle
                                   : idle;
}

}  // namespace kvorum::server
