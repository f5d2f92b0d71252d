// CheckpointFiles: the files of a store, open for reading, with the sizes that they had then. Used
// by one thread at a time.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "storage/store/store.h"
#include "storage/store/store_folder.h"

namespace kvorum::storage {

class CheckpointFiles {
 public:
  Status add(const std::string& folder, const std::string& name);
  // From now on, reads come from the disk itself, where the file system allows that.
  void bypass_cache();

  // See BackupSource. Beyond the present end of a file, there are zeros: the engine may cut off
  // what no checkpoint uses.
  const std::vector<BackupSource::File>& files() const { return files_; }
  Result<size_t> read(size_t file, uint64_t offset, std::span<char> into);

 private:
  // False: see errno.
  bool read_aligned(int descriptor, uint64_t offset, std::span<char> into);

  std::vector<BackupSource::File> files_;
  std::vector<std::unique_ptr<Descriptor>> descriptors_;  // one for each of `files_`
  std::vector<char> aligned_;  // has an aligned part; empty unless the cache is bypassed
};

}  // namespace kvorum::storage
