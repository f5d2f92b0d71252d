// RowFetcher: looks keys up on several threads at once, so that the disk reads their pages in
// parallel. It discards what it finds: the caller's own lookups then hit a cache. So no result
// depends on it. Its threads start when they are first needed, and only work during fetch().
// Used by one thread at a time, which must not be inside the engine's gate.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <span>
#include <string_view>
#include <thread>
#include <vector>

#include "storage/working_set/backing.h"

namespace kvorum::storage {

// Grows whenever this process reads from a disk, but not when it reads from the kernel's cache.
uint64_t blocks_read_from_disk();

class RowFetcher {
 public:
  static constexpr size_t kThreads = 8;
  // The disk must have been read before each of so many consecutive calls.
  static constexpr uint64_t kCallsWithReadsMin = 4;

  using NewReader = std::function<std::unique_ptr<BackingReader>()>;
  explicit RowFetcher(NewReader new_reader,
                      std::function<uint64_t()> blocks_read = blocks_read_from_disk);
  ~RowFetcher();
  RowFetcher(const RowFetcher&) = delete;
  RowFetcher& operator=(const RowFetcher&) = delete;

  // Returns when the rows have been read. Does nothing unless recent lookups needed the disk,
  // because waking a thread costs more than reading a page from the kernel's cache.
  void fetch(std::span<const std::string_view> keys);

 private:
  bool is_disk_in_use();
  void start_threads();
  void serve();

  const NewReader new_reader_;
  const std::function<uint64_t()> blocks_read_;
  uint64_t blocks_seen_;
  uint64_t calls_with_reads_ = 0;
  bool started_ = false;
  std::vector<std::thread> threads_;

  std::mutex mutex_;  // guards the rest
  std::condition_variable posted_;
  std::condition_variable finished_;
  std::span<const std::string_view> unclaimed_;
  size_t share_ = 0;  // keys that a thread claims at once
  size_t unfinished_ = 0;
  bool stopping_ = false;
};

}  // namespace kvorum::storage
