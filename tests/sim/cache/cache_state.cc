#include "tests/sim/cache/cache_state.h"

#include <string>
#include <vector>

#include "state/cache/cache_index.h"
#include "state/collection/size.h"
#include "state/collection/stored.h"
#include "state/database.h"
#include "state/history.h"
#include "tests/sim/cache/connection.h"
#include "tests/sim/cluster/node.h"

namespace kvorum::sim {

namespace {

class CacheInspection {
 public:
  CacheInspection(World& world, Node& node)
      : world_(world),
        node_(node),
        reader_(node.store().new_long_reader()),
        view_(reader_->begin()),
        keys_(view_, view_.applied_state().stamp, 0),
        caches_(command::Caches::read(view_)) {}
  ~CacheInspection() { reader_->end(); }

  void check_index();
  void check_history();
  void check_calm();

 private:
  void count(const std::string& name, command::CacheIndex& totals);
  uint64_t rows_of(const command::CacheIndex& index);
  [[noreturn]] void violated(const std::string& what) {
    world_.violated("n{} at index {}: {}", node_.id(), view_.applied_state().applied.index, what);
  }

  World& world_;
  Node& node_;
  const std::unique_ptr<storage::Reader> reader_;
  storage::View& view_;
  command::Keyspace keys_;
  const command::Caches caches_;
};

void CacheInspection::check_index() {
  const bool is_cache = caches_.rules.is_cache(kCacheDatabase);
  for (const command::CacheIndex& index : caches_.indexes) {
    if (is_cache && index.database == kCacheDatabase && caches_.indexes.size() == 1) continue;
    violated(fmt::format("database {} has an index that it should not have", index.database));
  }
  if (!is_cache) return;
  std::vector<std::string> names;
  keys_.keys().for_each(kCacheDatabase, {}, [&names](std::string_view key, const storage::Record&) {
    names.emplace_back(key);
    return true;
  });
  if (caches_.indexes.empty()) {
    if (!names.empty()) violated("the cache has keys, but no index");
    return;
  }
  const command::CacheIndex& index = caches_.indexes.front();
  const uint64_t rows = rows_of(index);
  if (rows != index.evictable + index.kept) {
    violated(fmt::format("the index has {} rows for {} keys", rows, index.evictable + index.kept));
  }
  if (index.uncounted_from) return;
  command::CacheIndex totals{.number = index.number};
  for (const std::string& name : names) count(name, totals);
  if (totals.bytes != index.bytes || totals.evictable != index.evictable ||
      totals.kept != index.kept) {
    violated(fmt::format("the index says {} bytes in {} + {} keys, a recount {} in {} + {}",
                         index.bytes, index.evictable, index.kept, totals.bytes, totals.evictable,
                         totals.kept));
  }
}

void CacheInspection::count(const std::string& name, command::CacheIndex& totals) {
  const storage::Record record = *keys_.keys().stored(command::qualify(kCacheDatabase, name));
  const bool evictable =
      record.header.deadline != 0 || !is_volatile(caches_.rules.limit_of(kCacheDatabase).policy);
  const uint64_t key_bytes =
      command::bytes_of_key_rows(keys_, command::qualify(kCacheDatabase, name), record);
  uint64_t body_bytes = command::estimate_element_rows(keys_, record, UINT32_MAX);
  const auto stored =
      view_.element(command::index_row(totals, evictable, command::cache_hash(name), name));
  if (!stored) violated(fmt::format("the index lacks {}", name));
  const command::IndexedKey row = command::IndexedKey::decode(*stored);
  // A large collection is not measured after each small change.
  if (row.large && row.large->changes > 0 && row.large->body_bytes > body_bytes * 3 / 4 &&
      row.large->body_bytes < body_bytes * 5 / 4) {
    body_bytes = row.large->body_bytes;
  }
  if (row.bytes != key_bytes + body_bytes) {
    violated(
        fmt::format("{} counts for {} bytes, not {}", name, row.bytes, key_bytes + body_bytes));
  }
  totals.bytes += row.bytes;
  ++(evictable ? totals.evictable : totals.kept);
}

uint64_t CacheInspection::rows_of(const command::CacheIndex& index) {
  std::string body;
  command::append_body_id(body, command::body_of(index));
  return view_.count_elements(body, body + '\xff');
}

void CacheInspection::check_history() {
  if (!caches_.rules.is_cache(kCacheDatabase)) return;
  std::optional<EventId> found;
  view_.for_each_history(caches_.rules.changed_at, [&](EventId first, std::string_view row) {
    command::HistoryRowReader events(first, row);
    for (command::HistoryEvent event; events.next(event);) {
      const bool is_of_cache = command::split_key(event.key).database == kCacheDatabase;
      if (is_of_cache && event.id > caches_.rules.changed_at) found = event.id;
    }
    return !found;
  });
  if (found) violated(fmt::format("the history has {}, a change of the cache", *found));
}

void CacheInspection::check_calm() {
  for (const command::CachePool& pool : caches_.pools()) {
    if (pool.is_counting) violated("the keys of the cache are still not counted");
    if (pool.bytes <= pool.limit.max_bytes || pool.evictable == 0) continue;
    violated(fmt::format("the cache keeps {} bytes, and its limit is {}", pool.bytes,
                         pool.limit.max_bytes));
  }
  for (uint64_t number = 1; number <= caches_.indexes_made; ++number) {
    const bool is_used = !caches_.indexes.empty() && caches_.indexes.front().number == number;
    if (is_used || rows_of({.number = number}) == 0) continue;
    violated(fmt::format("the abandoned index {} still has rows", number));
  }
}

}  // namespace

void check_cache(World& world, Node& node) {
  CacheInspection inspection(world, node);
  inspection.check_index();
  inspection.check_history();
}

void check_calm_cache(World& world, Node& node) {
  check_cache(world, node);
  CacheInspection(world, node).check_calm();
}

}  // namespace kvorum::sim
