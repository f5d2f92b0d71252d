// FrozenFiles: a file system for an engine that must not change its files. The engine writes even
// if it is only opened and closed. These few writes stay in memory, on top of the original bytes.
// Used by the engine's threads. It must outlive the engine.
#pragma once

#include <wiredtiger.h>

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <span>
#include <string>

#include "storage/store/store_tables.h"

namespace kvorum::storage {

class FrozenFiles : public WT_FILE_SYSTEM {
 public:
  FrozenFiles();

  // Fills all of `into` with the original bytes, or returns false.
  using Read = std::function<bool(uint64_t offset, std::span<char> into)>;
  // Before the engine is opened.
  void add(const std::string& name, uint64_t bytes, Read read);
  // The same for all files of a store that is not open.
  Status add_folder(const std::string& folder);
  // Opens an engine on these files. `options.folder` appears in messages, and must differ from the
  // folders of all open engines.
  Result<std::unique_ptr<WtConnection>> connect(StoreOptions options,
                                                Presence presence = Presence::kMustExist);
  // Called as the engine opens. Its own errors do not name the file that has failed.
  void report_to(WtFiles& reporter) { reporter_ = &reporter; }

 private:
  struct Content;
  struct Handle;
  struct Calls;

  WtFiles* reporter_ = nullptr;
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<Content>> files_;  // by name, without the folder
};

}  // namespace kvorum::storage
