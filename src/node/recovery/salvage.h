// What is left of a data folder whose store is damaged: the readable keys, with the writes of the
// whole log. For `kvorum salvage`, and for a node that has nobody to rebuild it. Changes no file.
#pragma once

#include <cstdint>
#include <memory>

#include "base/result.h"
#include "command/table.h"
#include "node/folder/data_folder.h"
#include "node/folder/stored_state.h"
#include "node/recovery/salvage_etcd.h"
#include "storage/salvage/damaged_store.h"

namespace kvorum::server {

struct Salvaged {
  std::unique_ptr<storage::DamagedStore> store;
  raft::HardState hard_state;
  uint64_t writes_left_out = 0;
  bool damaged = false;
  // The table of elements may omit rows, and nothing says which. Only collections that know how
  // many elements they have are found to be lost.
  bool may_omit_elements = false;
  // The row is lost that says which keys belong to which database. All keys count as outdated.
  bool lost_databases = false;
  EtcdLosses etcd = {};
};

// Reads the whole store. Fails if the log, the engine's metadata or the applied state are damaged.
Result<Salvaged> salvage_folder(const DataFolder& folder, const command::CommandTable& table);

// For a node that serves it. What that node logs is not stored. Fails if the users are lost.
Result<StoredState> as_stored_state(Salvaged salvaged);

}  // namespace kvorum::server
