#include "storage/store/row_fetcher.h"

#include <pthread.h>
#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <system_error>
#include <utility>

#include "base/compartment.h"

namespace kvorum::storage {

uint64_t blocks_read_from_disk() {
  rusage usage{};
  return ::getrusage(RUSAGE_SELF, &usage) == 0 ? static_cast<uint64_t>(usage.ru_inblock) : 0;
}

RowFetcher::RowFetcher(NewReader new_reader, std::function<uint64_t()> blocks_read)
    : new_reader_(std::move(new_reader)),
      blocks_read_(std::move(blocks_read)),
      blocks_seen_(blocks_read_()) {}

RowFetcher::~RowFetcher() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  posted_.notify_all();
  for (std::thread& thread : threads_) thread.join();
}

// Occasional reads, such as those of a scrub, do not count.
bool RowFetcher::is_disk_in_use() {
  const uint64_t blocks = blocks_read_();
  const bool read = std::exchange(blocks_seen_, blocks) != blocks;
  calls_with_reads_ = read ? calls_with_reads_ + 1 : 0;
  return calls_with_reads_ >= kCallsWithReadsMin;
}

void RowFetcher::start_threads() {
  threads_.reserve(kThreads);
  try {
    while (threads_.size() < kThreads) {
      threads_.push_back(start_thread([this] { serve(); }, Stack::kShallow));
    }
  } catch (const std::system_error&) {
    return;  // the process is at its limit, and fewer threads will do
  }
}

void RowFetcher::fetch(std::span<const std::string_view> keys) {
  constexpr std::chrono::milliseconds kFailureCheckInterval{100};
  if (keys.size() < 2 || !is_disk_in_use()) return;
  if (!std::exchange(started_, true)) start_threads();
  if (threads_.empty()) return;
  std::unique_lock lock(mutex_);
  unclaimed_ = keys;
  share_ = (keys.size() + kThreads - 1) / kThreads;
  unfinished_ = keys.size();
  posted_.notify_all();
  while (!finished_.wait_for(lock, kFailureCheckInterval, [this] { return unfinished_ == 0; })) {
    halt_if_failed();
  }
}

void RowFetcher::serve() {
  pthread_setname_np(pthread_self(), "row-fetcher");
  const std::unique_ptr<BackingReader> reader = new_reader_();
  for (std::unique_lock lock(mutex_);;) {
    posted_.wait(lock, [this] { return stopping_ || !unclaimed_.empty(); });
    if (stopping_) return;
    const auto keys = unclaimed_.first(std::min(share_, unclaimed_.size()));
    unclaimed_ = unclaimed_.subspan(keys.size());
    lock.unlock();
    reader->begin();
    for (const std::string_view key : keys) reader->find(Table::kKeys, key);
    reader->end();
    lock.lock();
    unfinished_ -= keys.size();
    if (unfinished_ == 0) finished_.notify_one();
  }
}

}  // namespace kvorum::storage
