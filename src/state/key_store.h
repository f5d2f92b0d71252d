// KeyStore: the keys of all databases, by their qualified names (database.h). Finds the names under
// which they are stored, and counts the keys of each database. Used by one Keyspace. Commands write
// all their rows here, so this is where rows of a later feature level are noticed.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/feature_level.h"
#include "state/databases.h"
#include "storage/store/store.h"

namespace kvorum::command {

class CacheKeeper;
class KeyUses;

class KeyStore {
 public:
  explicit KeyStore(const DataView& view);
  explicit KeyStore(storage::View& view);
  // For reads. `databases` must outlive it.
  KeyStore(storage::View& view, const Databases& databases)
      : view_(view), transaction_(nullptr), databases_(&databases) {}
  // `databases`, if given, are those of the transaction, and spare reading them.
  explicit KeyStore(storage::Transaction& transaction, const Databases* databases = nullptr);

  // Both learn of the changes from now on. `uses` may be null.
  void attach(CacheKeeper& keeper, KeyUses* uses, UnixMillis now) {
    keeper_ = &keeper;
    uses_ = uses;
    now_ = now;
  }

  // A string with chunks (string_value.h) looks like any other here.
  std::optional<storage::Record> get(std::string_view key) {
    std::optional<storage::Record> record = stored(key);
    if (record && record->header.type == storage::kChunkedString) [[unlikely]]
      record = whole(*record);
    return record;
  }
  std::optional<storage::KeyHeader> header(std::string_view key) {
    std::optional<storage::KeyHeader> header = view_.header(stored_name(key));
    if (header && header->type == storage::kChunkedString) [[unlikely]] {
      met_chunks_ = true;
      header->type = storage::ValueType::kString;
    }
    return header;
  }
  // Here it has the type kChunkedString, and its head as its value.
  std::optional<storage::Record> stored(std::string_view key) {
    std::optional<storage::Record> record = view_.get(stored_name(key));
    met_chunks_ |= record && record->header.type == storage::kChunkedString;
    return record;
  }
  // A stored record as get() returns it. Valid until the next call.
  storage::Record whole(const storage::Record& stored);
  // False: no string that these functions have returned has chunks.
  bool met_chunks() const { return met_chunks_; }

  void put(std::string_view key, const storage::KeyHeader& header, std::string_view value);
  size_t put_header(std::string_view key, const storage::KeyHeader& header);
  void erase(std::string_view key);
  void erase_all();
  void put_element(std::string_view row, std::string_view value);
  void put_elements(std::span<const storage::ElementRow> ascending);
  // The feature level that the changes so far need. If the cluster has not reached it, they must
  // not be committed.
  FeatureLevel needed_level() const { return needed_level_; }

  const Databases& databases() const { return *databases_; }
  Databases::Counts counts(uint32_t database) const;
  // The same number of keys, but also right during a repair, when it visits them.
  uint64_t exact_count(uint32_t database);
  // The keys of a database that begin with `prefix`, in byte order, until `visit` returns false.
  // Neither the prefix nor the keys are qualified. The records are as stored: see whole().
  void for_each(uint32_t database, std::string_view prefix, const storage::View::Visit& visit);
  // The same for the keys at or after `start`.
  void for_each_from(uint32_t database, std::string_view start, const storage::View::Visit& visit);
  // Keys of all databases, newest first (storage::View). `key` is null if it is in another one.
  using VisitCreated = std::function<bool(EventId created, std::optional<std::string_view> key)>;
  void for_each_created_before(uint32_t database, std::optional<EventId> before,
                               const VisitCreated& visit);
  std::optional<std::string> random_key(uint32_t database, uint64_t random);
  // One of the first thousand keys. Unlike random_key(), this is the same on every node.
  std::optional<std::string> legacy_key(uint32_t database, uint64_t random);

  // Valid until the next call.
  std::string_view stored_name(std::string_view key);
  // nullopt: the key is one of a database that was emptied, and is about to be removed.
  std::optional<std::string> qualified_name(std::string_view stored) const;

  void swap(uint32_t first, uint32_t second);
  // The keys of the database are no longer visible. Returns their space.
  uint32_t replace(uint32_t database);
  // Removes a key of a space that was replaced, by its stored name.
  void erase_replaced(std::string_view stored);
  // The keys in a space that was replaced, by their stored names.
  void for_each_in_space(uint32_t space, const storage::View::Visit& visit);
  // Writes what has changed about the databases. Call this at the end of the transaction.
  void save();

  // Prepares the keys for the level kLegacyKeysKept, which the state is about to reach
  // (src/state/README.md). It may leave a repair to due work.
  void upgrade();
  // The same for the level kManyDatabases.
  void allow_high_databases();
  // Does a part of the repair that takes about as long as changing `rows_max` rows.
  void repair(uint64_t rows_max);
  // If the repair would move this name, removes it instead and returns true.
  bool erase_if_stray(std::string_view stored);

 private:
  // Call this before a stored name is written. `after` is null if it is removed.
  void note_change(std::string_view stored, const storage::KeyHeader* after);
  void note_for_caches(std::string_view key, bool removed);
  bool has_name_with(std::string_view prefix);
  std::string unused_marker();
  void adopt_stray(const std::string& stored);

  storage::View& view_;
  storage::Transaction* const transaction_;  // null for reads
  std::optional<Databases> own_;
  const Databases* databases_;
  CacheKeeper* keeper_ = nullptr;
  KeyUses* uses_ = nullptr;
  UnixMillis now_ = 0;
  bool changed_ = false;
  FeatureLevel needed_level_;
  bool met_chunks_ = false;
  std::string name_;
  std::string whole_;
};

}  // namespace kvorum::command
