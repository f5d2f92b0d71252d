// FrozenStore: reads one checkpoint with an engine of its own, and never changes a file. Nothing
// else writes to that engine, so its view can stay open for any length of time. Used by one thread.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "storage/store/store.h"

namespace kvorum::storage {

// With kOnlyState, the tables of the data may be damaged.
enum class Inspection : uint8_t { kAllTables, kOnlyState };

// The state that Store::open() would find; an empty one if it would create the store. Unlike
// opening, this changes no file. The store must not be open.
Result<AppliedState> inspect_store(const std::string& store_folder,
                                   Inspection depth = Inspection::kAllTables);

class FrozenStore {
 public:
  // The last checkpoint of the store in `folder`, which nobody may change meanwhile. Reads all of
  // its pages first. The error describes any damage.
  static Result<std::unique_ptr<FrozenStore>> open_verified(const std::string& folder,
                                                            uint64_t cache_bytes);
  // A checkpoint of a running store. `source` must outlive the result. `name` appears in messages,
  // and must differ from the folders of all open stores.
  static Result<std::unique_ptr<FrozenStore>> open(BackupSource& source, const std::string& name,
                                                   uint64_t cache_bytes);
  virtual ~FrozenStore() = default;

  virtual View& view() = 0;
  // Lets `write` commit changes, which stay in memory. The view shows them afterwards.
  virtual void change(const std::function<void(Writer&)>& write) = 0;
};

}  // namespace kvorum::storage
