#include "state/cache/caches.h"

#include <algorithm>

#include "base/check.h"
#include "state/collection/stored.h"
#include "state/history.h"

namespace kvorum::command {
namespace {

CachePool filled_pool(const Caches& caches, CachePool pool) {
  for (const CacheIndex& index : caches.indexes) {
    if (!caches.is_in(pool, index)) continue;
    pool.bytes += index.bytes;
    pool.evictable += index.evictable;
    pool.kept += index.kept;
    pool.is_counting |= index.uncounted_from.has_value();
  }
  return pool;
}

}  // namespace

uint64_t CachePool::margin() const {
  constexpr uint64_t kMarginsInLimit = 128;
  constexpr uint64_t kMarginBytesMax = 4 << 20;
  return std::min(limit.max_bytes / kMarginsInLimit, kMarginBytesMax);
}

uint64_t CachePool::excess_bytes() const {
  return bytes - std::min(bytes, limit.max_bytes - 2 * margin());
}

std::string Caches::usage_row() {
  return std::string(kAfterBodies).append("Eu");
}

Caches Caches::read(storage::View& view) {
  Caches caches;
  if (std::optional<CacheRules> rules = CacheRules::read(view)) {
    caches.rules = *std::move(rules);
    caches.read_usage(view);
  }
  return caches;
}

void Caches::read_usage(storage::View& view) {
  const std::optional<std::string_view> stored = view.element(usage_row());
  if (!stored) return;
  ByteReader reader(*stored);
  const auto number = [&reader] { return static_cast<uint32_t>(reader.varint()); };
  indexes_made = reader.varint();
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    indexes.push_back(
        {number(), number(), reader.varint(), reader.varint(), reader.varint(), reader.varint()});
    if (reader.varint() != 0) indexes.back().uncounted_from = reader.string();
  }
  while (reader.ok() && !reader.done()) {
    const uint32_t database = number();
    floors[database] = read_event_id(reader);
  }
  CHECK(reader.ok(), "the record of the caches is damaged");
}

std::string Caches::encode_usage() const {
  std::string encoded;
  ByteWriter writer(encoded);
  writer.varint(indexes_made);
  writer.varint(indexes.size());
  for (const CacheIndex& index : indexes) {
    writer.varint(index.space);
    writer.varint(index.database);
    for (const uint64_t each : {index.number, index.bytes, index.evictable, index.kept}) {
      writer.varint(each);
    }
    writer.varint(index.uncounted_from ? 1 : 0);
    if (index.uncounted_from) writer.string(*index.uncounted_from);
  }
  for (const auto& [database, floor] : floors) {
    writer.varint(database);
    write_event_id(writer, floor);
  }
  return encoded;
}

bool Caches::is_in(const CachePool& pool, const CacheIndex& index) const {
  return pool.database ? index.database == pool.database
                       : rules.own_limit(index.database) == nullptr;
}

CachePool Caches::pool_of(uint32_t database) const {
  CachePool pool{.limit = rules.limit_of(database)};
  if (rules.own_limit(database) != nullptr) pool.database = database;
  return filled_pool(*this, pool);
}

std::vector<CachePool> Caches::pools() const {
  std::vector<CachePool> all;
  if (rules.shared_limit().evicts()) all.push_back(filled_pool(*this, {{}, rules.shared_limit()}));
  if (!rules.options.databases) return all;
  for (const DatabaseLimit& own : *rules.options.databases) {
    if (own.limit.evicts()) all.push_back(pool_of(own.database));
  }
  return all;
}

bool Caches::needs_maintenance() const {
  return !indexes.empty() && std::ranges::any_of(pools(), [](const CachePool& pool) {
    return pool.needs_eviction() || pool.is_counting;
  });
}

uint64_t Caches::keys_with_policy(uint64_t all) const {
  if (rules.has_policy_without_limit()) return all;
  uint64_t keys = 0;
  for (const CacheIndex& index : indexes) keys += index.evictable + index.kept;
  return keys;
}

EventId Caches::floor_of(uint32_t database) const {
  const auto found = floors.find(database);
  return std::max(found != floors.end() ? found->second : EventId{},
                  rules.is_cache(database) ? rules.changed_at : EventId{});
}

EventId Caches::highest_floor() const {
  EventId highest = rules.has_cache() ? rules.changed_at : EventId{};
  for (const auto& [database, floor] : floors) highest = std::max(highest, floor);
  return highest;
}

}  // namespace kvorum::command
