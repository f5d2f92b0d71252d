#include "server/cache/evictor.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "base/logger.h"
#include "server/writes/disk_admission.h"

namespace kvorum::server {

namespace {

// One command takes about a millisecond.
constexpr size_t kVictimsInCommandMax = 512;
constexpr size_t kVictimKeyBytesMax = 64 << 10;
constexpr uint64_t kKeysCountedAtOnce = 1024;
// Requests of all databases wait behind the victims in flight. So there are only more of them than
// the first number while that cannot keep up with the clients' writes.
constexpr size_t kVictimsInFlight = 2048;
constexpr size_t kVictimsInTurnMax = 1 << 16;
constexpr std::chrono::milliseconds kPauseAfterEvictionError{100};
constexpr std::chrono::minutes kSmallDiskWarningPeriod{10};

// The budget stands for the disks of a majority, so one small disk does not empty a cache.
DiskRoom room_for_caches(const replica::NodeState& state) {
  const std::optional<command::SpaceBudget> budget = state.space.budget();
  if (!budget || !state.feature_level.load().has_redis_sizes()) return {};
  return {budget->room(), state.store_file_bytes.load(), state.disk_floor_bytes.load() / 3 * 2};
}

}  // namespace

bool has_to_evict(const replica::NodeState& state) {
  if (!state.has_cache.load(std::memory_order_relaxed) || !state.leader.load()) return false;
  return state.caches_need_maintenance.load(std::memory_order_relaxed) ||
         room_for_caches(state).is_short();
}

Evictor::Evictor(LoopContext& loop, LocalReader& reader, OwnWrites& writes)
    : loop_(loop),
      reader_(reader),
      writes_(writes),
      victims_(loop.node.state.key_uses, loop.node.identity.run) {}

// A view that is lost halfway does no harm, because the executor checks each victim.
void Evictor::work() {
  const replica::NodeState& state = loop_.node.state;
  const Monotonic paused_until(loop_.node.paused_until_ns.load());
  if (loop_.now() < std::max(resume_at_, paused_until) || state.loading.active() ||
      state.log_blocked.load() || state.read_only.load()) {
    return;
  }
  storage::View& view = reader_.view();
  const command::Caches caches = command::Caches::read(view);
  // Counting adds rows. It may use the disk's margin, since that is how a full disk gets room.
  const bool may_count = !state.lacks_space() || has_room_to_log(state);
  for (command::CachePool& pool : caches.pools()) {
    fit_to_disks(pool);
    if (pool.is_counting && !is_counting_ && may_count) count_more();
    make_room({view, caches, pool, reader_.now(loop_.now()), loop_.config().cache.samples});
  }
}

void Evictor::fit_to_disks(command::CachePool& pool) {
  const auto reusable_bytes = [this] { return loop_.node.store.stats().file_bytes_reusable; };
  const std::optional<uint64_t> ceiling = progress_[pool.database].ceiling.follow(
      loop_.now(), pool, room_for_caches(loop_.node.state), reusable_bytes);
  if (!ceiling || *ceiling >= pool.limit.max_bytes) return;
  const uint64_t limit = std::exchange(pool.limit.max_bytes, *ceiling);
  if (!pool.needs_eviction() || loop_.now() < next_warning_) return;
  next_warning_ = loop_.now() + kSmallDiskWarningPeriod;
  log_warning(
      "the disk is nearly full, so {} evicts at {} bytes instead of its limit of {}: add space, or "
      "lower the limit",
      pool.database ? fmt::format("database {}", *pool.database) : "the cache", *ceiling, limit);
}

void Evictor::count_more() {
  is_counting_ = true;
  writes_.send({"countcache", std::to_string(kKeysCountedAtOnce)}, [this](std::string_view reply) {
    is_counting_ = false;
    note_reply(reply);
  });
}

// An applied victim counts twice until its reply comes. That dip and its end are no growth.
uint64_t Evictor::Progress::take_growth(const command::CachePool& expected) {
  if (max_bytes != expected.limit.max_bytes) known_bytes = expected.bytes;
  max_bytes = expected.limit.max_bytes;
  const uint64_t growth = expected.bytes - std::min(expected.bytes, known_bytes);
  if (growth > 0 || victims == 0) known_bytes = expected.bytes;
  return growth;
}

void Evictor::make_room(const Victims::Source& source) {
  Progress& progress = progress_[source.pool.database];
  command::CachePool expected = source.pool;
  expected.bytes -= std::min(expected.bytes, progress.promised_bytes);
  const uint64_t growth = progress.take_growth(expected);
  if (!expected.needs_eviction()) return;
  const uint64_t excess = expected.excess_bytes();
  std::vector<Victim> victims;
  uint64_t bytes = 0;
  while (bytes < excess) {
    const bool keeps_up = bytes >= growth + growth / 4;
    if (keeps_up && progress.victims + victims.size() >= kVictimsInFlight) break;
    if (victims.size() >= kVictimsInTurnMax) break;
    const uint64_t more = victims_.choose(source, excess - bytes, victims);
    if (more == 0) break;
    bytes += more;
  }
  progress.known_bytes -= std::min(progress.known_bytes, bytes);
  for (std::span<const Victim> rest(victims); !rest.empty();) {
    size_t count = 0;
    for (size_t key_bytes = 0;
         count < std::min(rest.size(), kVictimsInCommandMax) && key_bytes < kVictimKeyBytesMax;) {
      key_bytes += rest[count++].key.size();
    }
    send(source, rest.first(count));
    rest = rest.subspan(count);
  }
}

void Evictor::send(const Victims::Source& source, std::span<const Victim> victims) {
  const command::CacheRules& rules = source.caches.rules;
  const CacheLimit limit =
      source.pool.database ? rules.limit_of(*source.pool.database) : rules.shared_limit();
  std::vector<std::string> words{"evict"};
  if (source.pool.limit.max_bytes < limit.max_bytes) {
    words = {"evictto", std::to_string(source.pool.limit.max_bytes)};
  }
  words.push_back(std::to_string(source.view.applied_state().revision));
  std::vector<command::KeyUses::Id> ids;
  uint64_t bytes = 0;
  for (const Victim& victim : victims) {
    words.push_back(victim.key);
    ids.push_back(victim.id);
    bytes += victim.bytes;
  }
  Progress& progress = progress_[source.pool.database];
  progress.victims += victims.size();
  progress.promised_bytes += bytes;
  writes_.send_brief(words, [this, &progress, bytes, all = std::move(ids)](std::string_view reply) {
    progress.victims -= all.size();
    progress.promised_bytes -= bytes;
    for (const command::KeyUses::Id id : all) victims_.release(id);
    note_reply(reply);
  });
}

void Evictor::note_reply(std::string_view reply) {
  if (reply.starts_with('-')) resume_at_ = loop_.now() + kPauseAfterEvictionError;
}

}  // namespace kvorum::server
