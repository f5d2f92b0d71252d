#include "state/cache/cache_keeper.h"

#include <algorithm>
#include <utility>

#include "state/cache/registry_keys.h"
#include "state/collection/due_work.h"
#include "state/collection/size.h"
#include "state/collection/stored.h"
#include "state/database.h"
#include "state/keyspace.h"

namespace kvorum::command {
namespace {

// A large collection is measured again once this fraction of it may have changed.
constexpr uint64_t kStaleFraction = 16;
constexpr uint64_t kMeasuredElementsMax = 1 << 14;
// What an element's row has in addition to the bytes that the element takes in Redis.
constexpr uint64_t kUncountedRowBytes = 24;
// What one step of counting may read.
constexpr uint64_t kCountedBytesMax = 8 << 20;
constexpr size_t kNotedBytesKept = 1 << 20;

// `before` is what the index had for the same key.
IndexedKey::Large measured(Keyspace& keys, const storage::Record& record,
                           const std::optional<IndexedKey::Large>& before, uint64_t written_bytes) {
  const LargeCollection now = *read_large(record.value);
  uint64_t bytes_max = UINT64_MAX;
  if (before && before->body == now.body) {
    IndexedKey::Large same = *before;
    same.written_bytes += written_bytes;
    const uint64_t changed =
        ++same.changes + std::max(now.count, same.elements) - std::min(now.count, same.elements);
    const bool has_uncounted_rows =
        keys.feature_level().has_redis_sizes() && record.header.type != storage::ValueType::kList;
    const uint64_t row_bytes =
        same.body_bytes + (has_uncounted_rows ? same.elements * kUncountedRowBytes : 0);
    if (same.written_bytes < row_bytes / kStaleFraction &&
        changed < same.elements / kStaleFraction) {
      return same;
    }
    // One huge element in the sample must not count for many.
    if (now.count > kMeasuredElementsMax) bytes_max = same.body_bytes + 2 * same.written_bytes;
  }
  const uint64_t bytes = estimate_element_rows(keys, record, kMeasuredElementsMax);
  return {now.body, std::min(bytes, bytes_max), now.count};
}

// A key's row without its deadline. The key is qualified.
IndexedKey sized(Keyspace& keys, std::string_view key, const storage::Record& record,
                 const std::optional<IndexedKey::Large>& before, uint64_t written_bytes) {
  IndexedKey row{bytes_of_key_rows(keys, key, record)};
  if (record.header.type == storage::kChunkedString) {
    row.bytes += StringHead::decode(record.value).size;
  } else if (record.header.type != storage::ValueType::kString && read_large(record.value)) {
    row.large = measured(keys, record, before, written_bytes);
    row.bytes += row.large->body_bytes;
  }
  return row;
}

// Whether a write has stored all of the value, and not only changed a part of it.
bool is_new_value(storage::ValueType type, const IndexedKey& old, const IndexedKey& now,
                  uint64_t written_bytes) {
  if (type == storage::kChunkedString) return written_bytes >= now.bytes / 2;
  return type == storage::ValueType::kString ||
         (old.large && now.large && old.large->body != now.large->body);
}

// Whether the rows of an index stay right if its database gets the other policy.
bool has_same_rows(EvictionPolicy left, EvictionPolicy right) {
  return left == right || (is_volatile(left) == is_volatile(right) &&
                           std::max(left, right) != EvictionPolicy::kVolatileTtl);
}

}  // namespace

void CacheKeeper::begin(storage::Transaction& transaction) {
  transaction_ = &transaction;
  caches_ = Caches::read(transaction);
  has_cache_ = caches_.rules.has_cache();
  usage_changed_ = rules_changed_ = spaces_changed_ = has_oversized_ = false;
  noted_.clear();
  names_.clear();
  element_bytes_ = 0;
  eventful_.clear();
}

void CacheKeeper::end() {
  if (usage_changed_) transaction_->put_element(Caches::usage_row(), caches_.encode_usage());
  if (names_.capacity() <= kNotedBytesKept) return;
  names_.shrink_to_fit();
  noted_.shrink_to_fit();
}

bool CacheKeeper::lacks_room_for(Keyspace& keys, std::string_view key,
                                 std::span<const std::string_view> args) const {
  const auto [database, name] = split_key(key);
  if (!is_cache(database) || !caches_.pool_of(database).is_full()) return false;
  const auto after_key = args.subspan(std::min<size_t>(args.size(), 2));
  return !is_registry_key(keys, caches_.rules, database, name, after_key);
}

void CacheKeeper::note_key(uint32_t space, std::string_view key) {
  names_.append(key);
  noted_.push_back({space, names_.size(), std::exchange(element_bytes_, 0)});
}

void CacheKeeper::note_event(uint32_t database) {
  if (std::ranges::count(eventful_, database) == 0) eventful_.push_back(database);
}

void CacheKeeper::set_rules(CacheRules rules, EventId last_change) {
  const CacheRules& old = caches_.rules;
  if (rules.options != old.options) rules.changed_at = last_change;
  for (CacheIndex& index : caches_.indexes) {
    const bool stays_right =
        has_same_rows(old.limit_of(index.database).policy, rules.limit_of(index.database).policy) &&
        (index.database != 0 || old.registry_prefixes == rules.registry_prefixes);
    if (!stays_right) index.uncounted_from.emplace();
  }
  transaction_->put_element(CacheRules::row(), rules.encode());
  caches_.rules = std::move(rules);
  has_cache_ = caches_.rules.has_cache();
  rules_changed_ = true;
}

void CacheKeeper::settle_changes(Keyspace& keys) {
  if (std::exchange(rules_changed_, false) || spaces_changed_) match_indexes(keys);
  spaces_changed_ = false;
  size_t begin = 0;
  for (const NotedKey& noted : noted_) {
    const std::string_view key = std::string_view(names_).substr(begin, noted.end - begin);
    begin = noted.end;
    const std::optional<uint32_t> database = keys.keys().databases().database_of(noted.space);
    if (!database || !is_cache(*database)) continue;
    const uint64_t stored =
        count_key(keys, index_of(noted.space, *database), key, noted.written_bytes);
    const CachePool pool{.limit = caches_.rules.limit_of(*database)};
    has_oversized_ |= stored > pool.key_bytes_max() && keys.feature_level().has_redis_sizes();
  }
  noted_.clear();
  names_.clear();
  element_bytes_ = 0;
  if (keys.changed()) {
    for (const uint32_t database : eventful_) caches_.floors[database] = keys.last_change();
    usage_changed_ |= !eventful_.empty();
  }
  eventful_.clear();
}

// Afterwards, every cache with keys has an index, and no other database has one.
void CacheKeeper::match_indexes(Keyspace& keys) {
  const Databases& databases = keys.keys().databases();
  std::vector<CacheIndex> indexes = std::exchange(caches_.indexes, {});
  usage_changed_ |= !indexes.empty();
  for (CacheIndex& index : indexes) {
    const std::optional<uint32_t> database = databases.database_of(index.space);
    if (!database || !is_cache(*database)) {
      abandon_body(keys, body_of(index));
      continue;
    }
    if (std::exchange(index.database, *database) != *database) index.uncounted_from.emplace();
    caches_.indexes.push_back(std::move(index));
  }
  for (const uint32_t database : databases.in_use()) {
    if (!is_cache(database) || keys.keys().counts(database).keys == 0) continue;
    const uint64_t made = caches_.indexes_made;
    CacheIndex& index = index_of(databases.space_of(database), database);
    if (index.number > made) index.uncounted_from.emplace();
  }
}

CacheIndex& CacheKeeper::index_of(uint32_t space, uint32_t database) {
  const auto place = std::ranges::lower_bound(caches_.indexes, space, {}, &CacheIndex::space);
  if (place != caches_.indexes.end() && place->space == space) return *place;
  usage_changed_ = true;
  return *caches_.indexes.insert(place, {space, database, ++caches_.indexes_made});
}

// Makes the key's row say what the key is now. Repeating this does no harm.
uint64_t CacheKeeper::count_key(Keyspace& keys, CacheIndex& index, std::string_view key,
                                uint64_t written_bytes) {
  const uint64_t hash = cache_hash(key);
  const auto keys_in = [&index](bool evictable) -> uint64_t& {
    return evictable ? index.evictable : index.kept;
  };
  std::optional<IndexedKey> old;
  bool was_evictable = false;
  for (const bool evictable : {true, false}) {
    if (old || keys_in(evictable) == 0) continue;
    const auto value = transaction_->element(index_row(index, evictable, hash, key));
    if (value) old = IndexedKey::decode(*value);
    was_evictable = evictable;
  }
  std::optional<IndexedKey> now;
  bool is_evictable = false;
  uint64_t stored = 0;
  const Joined qualified = joined_qualified(index.database, key);
  if (const auto record = keys.keys().stored(qualified)) {
    const storage::KeyHeader& header = record->header;
    const bool by_deadline =
        caches_.rules.limit_of(index.database).policy == EvictionPolicy::kVolatileTtl;
    const UnixMillis deadline = by_deadline ? header.deadline : 0;
    now = sized(keys, qualified, *record, old ? old->large : std::nullopt, written_bytes);
    now->deadline = deadline;
    is_evictable = may_evict(keys, caches_.rules, index.database, key, header.deadline != 0);
    if (is_evictable && old) {
      const bool is_new = is_new_value(header.type, *old, *now, written_bytes);
      stored = now->bytes - (is_new ? 0 : std::min(now->bytes, old->bytes));
    } else if (is_evictable && keys.changed()) {
      // A key without a row is old if it was only waiting to be counted.
      stored = header.created.revision == keys.last_change().revision ? now->bytes : 0;
    }
  }
  if (old == now && (!old || was_evictable == is_evictable)) return stored;
  usage_changed_ = true;
  if (old) {
    index.bytes -= old->bytes;
    --keys_in(was_evictable);
    if (!now || was_evictable != is_evictable) {
      transaction_->erase_element(index_row(index, was_evictable, hash, key));
    }
  }
  if (!now) return 0;
  index.bytes += now->bytes;
  ++keys_in(is_evictable);
  now->encode(value_);
  transaction_->put_element(index_row(index, is_evictable, hash, key), value_);
  return stored;
}

void CacheKeeper::count_more(Keyspace& keys, uint64_t keys_max) {
  const auto index = std::ranges::find_if(
      caches_.indexes, [](const CacheIndex& each) { return each.uncounted_from.has_value(); });
  if (index == caches_.indexes.end()) return;
  const std::string from = *std::exchange(index->uncounted_from, std::nullopt);
  std::vector<std::string> names;
  uint64_t bytes = 0;
  keys.keys().for_each_from(
      index->database, from, [&](std::string_view key, const storage::Record& record) {
        if (names.size() >= keys_max || bytes >= kCountedBytesMax) {
          index->uncounted_from = key;
          return false;
        }
        names.emplace_back(key);
        bytes += key.size() + record.value.size();
        if (const auto large = holds_string(record) ? std::nullopt : read_large(record.value)) {
          bytes += std::min(large->count, kMeasuredElementsMax) * kChangeOverhead;
        }
        return true;
      });
  for (const std::string& name : names) count_key(keys, *index, name, 0);
  usage_changed_ = true;
}

bool count_exceeds(Keyspace& keys, const std::vector<uint32_t>& databases, uint64_t bytes_max) {
  uint64_t bytes = 0;
  for (const uint32_t database : databases) {
    keys.keys().for_each_from(
        database, "", [&](std::string_view key, const storage::Record& record) {
          bytes += sized(keys, joined_qualified(database, key), record, std::nullopt, 0).bytes;
          return bytes <= bytes_max;
        });
  }
  return bytes > bytes_max;
}

bool may_evict(Keyspace& keys, const CacheRules& rules, uint32_t database, std::string_view key,
               bool has_deadline) {
  const CacheLimit limit = rules.limit_of(database);
  return limit.evicts() && (has_deadline || !is_volatile(limit.policy)) &&
         !is_registry_key(keys, rules, database, key);
}

// The rows of caches can only exist here if version 1.0 has restored a later backup. It does not
// maintain the indexes.
void hold_back_eviction(storage::Transaction& transaction) {
  if (transaction.applied_state().revision == 0) return;
  CacheRules rules;
  rules.held_back = true;
  transaction.put_element(CacheRules::row(), rules.encode());
  Caches caches;
  caches.read_usage(transaction);
  if (caches.indexes.empty()) return;
  for (const CacheIndex& index : std::exchange(caches.indexes, {})) {
    transaction.put_element(abandoned_body_row(body_of(index)), {});
  }
  transaction.put_element(Caches::usage_row(), caches.encode_usage());
}

// Rows with the old counts must not stay, because they would make a cache evict what fits.
void recount_caches(storage::Transaction& transaction) {
  Caches caches;
  caches.read_usage(transaction);
  if (caches.indexes.empty()) return;
  for (CacheIndex& index : caches.indexes) {
    transaction.put_element(abandoned_body_row(body_of(index)), {});
    index = {.space = index.space,
             .database = index.database,
             .number = ++caches.indexes_made,
             .uncounted_from = ""};
  }
  transaction.put_element(Caches::usage_row(), caches.encode_usage());
}

}  // namespace kvorum::command
