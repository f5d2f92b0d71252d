// Disk: the write-ahead log's files of one simulated node. A layer above a FaultFileSystem, in
// which every operation may take time or be interrupted by a power cut.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "storage/wal/wal.h"
#include "tests/sim/cluster/mutation.h"
#include "tests/storage/fault_file_system.h"

namespace kvorum::sim {

class Disk final : public storage::FileSystem {
 public:
  // Called before every operation that changes something (`sync`: that makes it durable), and after
  // a sync. May take time or throw.
  using Hook = std::function<void(bool sync)>;

  void set_hook(Hook hook) { hook_ = std::move(hook); }
  void set_forgets_syncs(bool forgets) { forgets_syncs_ = forgets; }
  storage::FaultFileSystem& faults() { return files_; }
  uint64_t used_bytes();
  // The current files of the log, and an earlier copy of them.
  using Copy = std::map<std::string, std::string>;
  Copy copy();
  void put_back(const Copy& copy);

  storage::IoResult<std::unique_ptr<storage::File>> open(const std::string& path,
                                                         Mode mode) override;
  storage::IoResult<std::vector<std::string>> list(const std::string& folder) override;
  storage::IoStatus make_folder(const std::string& folder) override;
  storage::IoStatus rename(const std::string& from, const std::string& to) override;
  storage::IoStatus remove(const std::string& path) override;
  storage::IoStatus sync_folder(const std::string& folder) override;

 private:
  friend class DiskFile;
  void before(bool sync) {
    if (hook_) hook_(sync);
  }

  storage::FaultFileSystem files_;
  Hook hook_;
  bool forgets_syncs_ = false;
};

// A log that ignores some of its instructions. Without a mutation, `wal` itself.
std::unique_ptr<storage::Wal> mutated(std::unique_ptr<storage::Wal> wal, Mutation mutation,
                                      std::function<void(const raft::Entry&)> on_logged);

}  // namespace kvorum::sim
