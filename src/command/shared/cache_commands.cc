#include "command/shared/cache_commands.h"

#include <algorithm>

#include "base/parse_number.h"
#include "command/parse.h"
#include "command/shared/cache_reports.h"
#include "command/table.h"
#include "state/cache/cache_keeper.h"
#include "state/database.h"
#include "state/keyspace.h"

namespace kvorum::command {
namespace {

void hear_cache_report(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  const std::optional<CacheReport> report = CacheReport::decode(args[1]);
  if (!report) return reply.error(errors::kSyntax);
  ReportedCaches reported = ReportedCaches::read(keys.view());
  reported.hear(*report, *keys.view().applied_state().configuration);
  keys.put_element(ReportedCaches::row(), reported.encode_starts());
  keys.cache_keeper().set_rules(reported.rules(), keys.last_finished_change());
  reply.ok();
}

void count_cache(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  const std::optional<uint64_t> keys_max = parse_number<uint64_t>(args[1]);
  if (!keys_max) return reply.error(errors::kSyntax);
  keys.cache_keeper().count_more(keys, *keys_max);
  reply.ok();
}

// It passes over a key that may not be evicted any more, or whose cache has room by now. So a late
// or repeated command does no harm. A key that has changed since is spared too, unless its cache is
// overflowing: otherwise a key that grows all the time would never go.
// `args` begin with the revision.
void evict_down_to(std::optional<uint64_t> ceiling, Keyspace& keys, Args args,
                   resp::ReplyWriter& reply) {
  const std::optional<uint64_t> revision = parse_number<uint64_t>(args[0]);
  if (!ceiling || !revision) return reply.error(errors::kSyntax);
  CacheKeeper& keeper = keys.cache_keeper();
  const Args victims = args.subspan(1);
  for (size_t i = 0; i < victims.size(); ++i) {
    if (i % storage::View::kExpectedMax == 0) keys.expect(victims.subspan(i));
    const auto [database, name] = split_key(victims[i]);
    if (!keeper.is_cache(database)) continue;
    CachePool pool = keeper.caches().pool_of(database);
    pool.limit.max_bytes = std::min(pool.limit.max_bytes, *ceiling);
    if (pool.excess_bytes() == 0) continue;
    const std::optional<storage::KeyHeader> header = keys.keys().header(victims[i]);
    if (header && header->modified.revision > *revision && !pool.is_overflowing()) continue;
    if (!header || !may_evict(keys, keeper.caches().rules, database, name, header->deadline != 0)) {
      // If the index says otherwise, it would offer this key again.
      keeper.note_key(keys.keys().databases().space_of(database), name);
    } else if (keys.due(*header)) {
      keys.expire(victims[i]);
    } else {
      keys.evict(victims[i], *header);
    }
    keeper.settle(keys);
  }
  reply.ok();
}

void evict_keys(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  evict_down_to(UINT64_MAX, keys, args.subspan(1), reply);
}

void evict_keys_for_disks(Keyspace& keys, Args args, resp::ReplyWriter& reply) {
  evict_down_to(parse_number<uint64_t>(args[1]), keys, args.subspan(2), reply);
}

constexpr CommandSpec kCacheRows[] = {
    {.name = "cacheoptions",
     .arity = 2,
     .flags = kFlagOnlyInLog | kFlagChangesShared | kFlagNoSlowlog,
     .handler = Write{hear_cache_report},
     .level = kCaches},
    {.name = "countcache",
     .arity = 2,
     .flags = kFlagOnlyInLog | kFlagNoSlowlog,
     .handler = Write{count_cache},
     .level = kCaches},
    {.name = "evict",
     .arity = -3,
     .flags = kFlagOnlyInLog | kFlagNoSlowlog | kFlagFast,
     .handler = Write{evict_keys},
     .level = kCaches},
    {.name = "evictto",
     .arity = -4,
     .flags = kFlagOnlyInLog | kFlagNoSlowlog | kFlagFast,
     .handler = Write{evict_keys_for_disks},
     .level = first_level_with(&FeatureLevel::has_redis_sizes)},
};

}  // namespace

bool adds_to_full_cache(Keyspace& keys, const CommandSpec& spec, Args args) {
  if (!keys.has_cache() || !has_flag(spec, kFlagDenyOom) || runs_script(spec)) return false;
  const CacheKeeper& keeper = keys.cache_keeper();
  const uint32_t database = split_key(args[0]).database;
  if (!keeper.is_cache(database) || !keeper.caches().pool_of(database).is_full()) return false;
  return std::ranges::any_of(keys_of(spec, args), [&](std::string_view key) {
    return keeper.lacks_room_for(keys, key, args);
  });
}

std::span<const CommandSpec> cache_commands() {
  return kCacheRows;
}

}  // namespace kvorum::command
