// An import into the MVCC database: it removes all keys and leases, and then stores keys with the
// revisions that they had elsewhere, without a history. State::import tells clients to stay away
// meanwhile, so the revision changes only once, at the end, and never goes back.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "etcd/import_steps.h"
#include "state/mvcc/reader.h"

namespace kvorum::command::mvcc {

class Importer : public Reader {
 public:
  explicit Importer(Keyspace& keys) : Reader(keys) {}

  // Begins to remove everything. Due work does the rest. The database then takes keys, or, after
  // abandon(), serves clients again.
  void clear() { begin_clearing(ImportPhase::kClearing); }
  void abandon() { begin_clearing(ImportPhase::kAbandoning); }
  // Removes about so many rows.
  void continue_clearing(uint64_t rows_max);

  // The rest is for ImportPhase::kFilling.
  void apply(std::span<const etcd::ImportedKey> changes);
  // The highest revision of a key; 1 if there is none.
  int64_t newest_revision();
  // `revision` is that of the source, and at least newest_revision().
  void finish(int64_t revision);

 private:
  void begin_clearing(ImportPhase phase);
  // These return how many rows they have removed.
  uint64_t clear_leases(uint64_t rows_max);
  uint64_t clear_table(Table table, uint64_t rows_max);
  void add(const etcd::ImportedKey& key);
  void end_unknown_leases();
  void store_state() { body_.put(kState, {}, state_.encode()); }

  std::string row_;
};

}  // namespace kvorum::command::mvcc
