// The MVCC database of a damaged store. Its writes count revisions, so the replay executes none
// after the first that it leaves out. The rows then show the exact state at an earlier revision.
// One thread.
#pragma once

#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "state/mvcc/rows.h"
#include "storage/salvage/damaged_store.h"

namespace kvorum::server {

struct EtcdLosses {
  // Rows are missing that are in no known hole.
  bool omits_rows = false;
  // The replay has left out something that may have changed the database.
  bool is_behind = false;
  // The keys that it may have changed, as `key` and `end` of an etcd::KeyRange.
  std::set<std::pair<std::string, std::string>> outdated;
  bool leased_keys_outdated = false;

  // Notes a logged command that is not executed.
  void leave_out(std::string_view command, std::string_view argument);
  void outdate_all();
};

// Whether a key or its value is missing. Reads all of them.
bool lacks_etcd_rows(storage::View& view);
// Makes the guards of guarded_store.h refuse the database's rows in `holes`.
void guard_etcd_rows(storage::DamagedStore& store, std::span<const storage::KeyRange> holes);
// No lease expires afterwards, and no compaction goes on.
void drop_etcd_due_work(storage::Writer& writer);

// What save_etcd_keys() could not pass on as it is.
struct EtcdGaps {
  std::vector<std::string> lost;           // keys without their values
  std::vector<storage::KeyRange> unnamed;  // keys in these ranges may be lost with their names
  // Besides those of EtcdLosses::outdated.
  std::vector<std::string> outdated;
};

// The revision of the rows in `view`, which is not guarded.
int64_t salvaged_etcd_revision(storage::View& view);

// Passes on the readable keys in their order, until `save` returns false.
using SaveEtcdKey = FunctionRef<bool(std::string_view key, const command::mvcc::Record& record,
                                     std::string_view value)>;
EtcdGaps save_etcd_keys(const storage::DamagedStore& store, const EtcdLosses& losses,
                        storage::View& view, SaveEtcdKey save);

}  // namespace kvorum::server
