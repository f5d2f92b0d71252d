// DamagedStore: what can be read of the last checkpoint of a store, whatever is damaged in the
// tables of its data. It changes no file: changes stay in memory. Rows that an index has lost are
// made again from the keys, and the indexes tell which keys are lost.
//
// Its views and transactions show a stand-in for each lost key. Only those of guarded_store.h are
// fit for clients. Threads: as for a Store.
#pragma once

#include <array>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "storage/salvage/losses.h"
#include "storage/salvage/table_file.h"
#include "storage/store/store.h"
#include "storage/working_set/working_set.h"

namespace kvorum::storage {

class DamagedStore {
 public:
  // Reads all pages. Fails if the engine's metadata or the applied state can't be read. The store
  // must not be open.
  static Result<std::unique_ptr<DamagedStore>> open(const std::string& store_folder);

  const std::string& folder() const { return folder_; }
  WorkingSet& rows() { return *set_; }
  Losses& losses() { return losses_; }
  // Whether any page or row was missing.
  bool found_damage() const { return found_damage_; }
  // Whether a stand-in may lack the deadline of its key.
  bool lost_deadlines() const { return lost_deadlines_; }
  const std::vector<KeyRange>& holes(Table table) const {
    return tables_[static_cast<size_t>(table)]->holes();
  }
  // Makes the history begin after its newest event.
  void forget_history();

 private:
  using Headers = std::map<std::string, KeyHeader, std::less<>>;
  struct RowCounts {
    uint64_t keys = 0;
    uint64_t expiring = 0;
  };

  DamagedStore() = default;
  void repair();
  RowCounts mend_indexes(View& view, const WorkingSet::MakeChange& make);
  static Headers find_lost_keys(View& view, std::span<const KeyRange> ranges);
  bool has_whole_history(View& view) const;

  std::string folder_;
  std::array<std::unique_ptr<const TableFile>, kTableCount> tables_;
  std::unique_ptr<WorkingSet> set_;
  Losses losses_;
  bool found_damage_ = false;
  bool lost_deadlines_ = false;
};

}  // namespace kvorum::storage
