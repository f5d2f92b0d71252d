#include "state/mvcc/import.h"

#include <algorithm>
#include <string>
#include <vector>

#include "state/audit_recorder.h"
#include "state/meter.h"
#include "state/mvcc/compaction.h"
#include "state/mvcc/leases.h"

namespace kvorum::command::mvcc {

namespace {

// A database that is nearly empty needs no due work.
constexpr uint64_t kClearedAtOnceMax = 256;
// Long values are read to be removed.
constexpr uint64_t kClearedBytesPerRow = 1024;
// No client's change has such a number. So a response that was begun before the import cannot take
// an imported change for one of its own.
constexpr uint32_t kImportedNumberBit = uint32_t{1} << 31;

void note_import_purpose(Keyspace& keys, Meter::Purpose purpose) {
  if (Meter* meter = keys.script().meter) meter->note_purpose(purpose);
}

}  // namespace

void Importer::begin_clearing(ImportPhase phase) {
  if (AuditRecorder* audit = body_.keys().audit(); audit != nullptr && state_.keys > 0) {
    audit->etcd_keys_cleared(static_cast<uint64_t>(state_.revision));
  }
  state_.import = phase;
  state_.keys = state_.bytes = 0;
  state_.drop_history();
  continue_clearing(kClearedAtOnceMax);
  if (state_.is_clearing()) body_.keys().put_element(removal_row(), {});
  note_import_purpose(body_.keys(), Meter::Purpose::kRemoval);
}

void Importer::continue_clearing(uint64_t rows_max) {
  uint64_t rows = clear_leases(rows_max);
  for (const Table table :
       {kKeys, kDeleted, kChanges, kValues, kGroups, kUpperGroups, kLeasedKeys, kMarks}) {
    if (rows < rows_max) rows += clear_table(table, rows_max - rows);
  }
  if (rows < rows_max && state_.import == ImportPhase::kAbandoning) return finish(1);
  if (rows < rows_max) state_.import = ImportPhase::kFilling;
  store_state();
}

uint64_t Importer::clear_leases(uint64_t rows_max) {
  // A lease takes two single removals, which cost more than those of a range.
  constexpr uint64_t kRowsPerLease = 8;
  std::vector<int64_t> ids;
  body_.for_each(kLeases, {}, [&](std::string_view key, std::string_view) {
    ids.push_back(lease_in(key));
    return ids.size() * kRowsPerLease < rows_max;
  });
  for (const int64_t id : ids) erase_lease(body_.keys(), id);
  return ids.size() * kRowsPerLease;
}

uint64_t Importer::clear_table(Table table, uint64_t rows_max) {
  std::string last;
  uint64_t rows = 0;
  uint64_t key_bytes = 0;
  uint64_t work = 0;
  body_.for_each(table, {}, [&](std::string_view key, std::string_view value) {
    last = key;
    ++rows;
    key_bytes += key.size();
    work += 1 + value.size() / kClearedBytesPerRow;
    return work < rows_max;
  });
  if (rows > 0) body_.erase_range(table, {}, last, rows, key_bytes);
  return work;
}

void Importer::apply(std::span<const etcd::ImportedKey> changes) {
  std::vector<Ranks::Change> counted;
  for (const etcd::ImportedKey& change : changes) {
    if (body_.keys().failed()) return;
    const bool exists = change.version != 0;
    const std::optional<Record> old = find(change.key);
    if (old) {
      erase_change(body_, state_, old->id, change.key.size(), old->value_bytes);
      if (old->lease != 0) body_.erase(kLeasedKeys, lease_key(old->lease, change.key));
      if (!exists) body_.erase(kKeys, change.key);
    }
    if (exists) add(change);
    if (exists != old.has_value()) {
      counted.push_back({std::string(change.key), exists ? 1 : -1});
      state_.keys = exists ? state_.keys + 1 : state_.keys - 1;
    }
    if (AuditRecorder* audit = body_.keys().audit()) {
      audit->etcd_key_changed({static_cast<uint64_t>(change.mod_revision), 0},
                              exists ? events::kSet : events::kDel, change.key);
    }
  }
  if (!counted.empty()) ranks().changed(counted, state_.keys);
  store_state();
  note_import_purpose(body_.keys(), Meter::Purpose::kAddition);
}

// Keys arrive in the order of their names, so one counter numbers the changes of all revisions.
void Importer::add(const etcd::ImportedKey& key) {
  Record record{.id = {static_cast<uint64_t>(key.mod_revision), 0},
                .create_revision = key.create_revision,
                .version = key.version,
                .lease = key.lease,
                .value_bytes = key.value.size()};
  do {
    record.id.change = kImportedNumberBit | static_cast<uint32_t>(state_.imported_changes++);
  } while (state_.imported_changes > kImportedNumberBit && change(record.id));
  store_change(body_, state_, row_, kKeys, key.key, record, key.value);
  if (key.lease != 0) body_.put(kLeasedKeys, lease_key(key.lease, key.key), {});
}

int64_t Importer::newest_revision() {
  int64_t revision = 1;
  body_.for_each_back(kChanges, std::nullopt, [&](std::string_view, std::string_view row) {
    revision = Record::decode(row).revision();
    return false;
  });
  return revision;
}

// Such a lease has ended in the source after the last change that was imported.
void Importer::end_unknown_leases() {
  for (uint64_t from = 1; from != 0 && !body_.keys().failed();) {
    int64_t lease = 0;
    body_.for_each(kLeasedKeys, NumberBytes::u64_be(from), [&](std::string_view key, auto) {
      lease = lease_in(key);
      return false;
    });
    if (lease == 0) return;
    if (!find_lease(body_.keys(), lease)) import_lease(body_.keys(), {.id = lease});
    from = static_cast<uint64_t>(lease) + 1;
  }
}

// Clients of this database may have seen its revision with other keys, so it must rise.
void Importer::finish(int64_t revision) {
  end_unknown_leases();
  state_.import = ImportPhase::kNone;
  if (state_.revision == 1 && revision == 1 && state_.keys == 0) {
    state_ = {.grants = state_.grants, .imported_changes = state_.imported_changes};
  } else {
    state_.revision = state_.imported = std::max(revision, state_.revision + 1);
    state_.drop_history();
  }
  store_state();
}

}  // namespace kvorum::command::mvcc
