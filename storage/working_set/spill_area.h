// SpillArea: memory for a transaction that outgrows the budget. It maps files without names, whose
// pages the kernel can write out and drop. They vanish with the process, as uncommitted and
// unwritten changes should. Used by one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

namespace kvorum::storage {

class SpillArea {
 public:
  // The files are made on the disk of `folder`. Empty: there are none.
  explicit SpillArea(std::string folder) : folder_(std::move(folder)) {}
  ~SpillArea();
  SpillArea(const SpillArea&) = delete;
  SpillArea& operator=(const SpillArea&) = delete;

  // `bytes` is a multiple of 16. `memory_bytes` are the rows that have not spilled. Null if the
  // disk has no room to spare.
  void* allocate(size_t bytes, uint64_t memory_bytes);
  void release(const void* memory);
  bool empty() const { return files_.empty(); }

 private:
  // Filled from the front, and removed once all of it is released.
  struct File {
    char* memory = nullptr;
    size_t bytes = 0;
    size_t filled = 0;
    size_t allocations = 0;
  };

  bool add_file(size_t bytes, uint64_t memory_bytes);

  const std::string folder_;
  std::map<const char*, File> files_;  // by address
  File* open_ = nullptr;
  size_t refused_bytes_ = 0;  // until the disk is asked again
};

}  // namespace kvorum::storage
