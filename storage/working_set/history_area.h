// HistoryArea: memory for new rows of the history, which are freed in about the order of their
// making. They lie side by side in large pages. The first use of such a page takes the kernel
// milliseconds, so another thread does that in advance. Used by whoever has the working set's turn.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

namespace kvorum::storage {

class HistoryArea {
 public:
  static constexpr size_t kPageBytes = 2 << 20;

  HistoryArea() = default;
  // All rows must be released.
  ~HistoryArea();
  HistoryArea(const HistoryArea&) = delete;
  HistoryArea& operator=(const HistoryArea&) = delete;

  // Null: the row is too large, or no page is ready.
  void* allocate(size_t bytes);
  void release(const void* row);

  void commit();
  // The rows since the last commit must be released. Their room is used again, or a few small rows
  // between large rollbacks could each hold a page.
  void roll_back();

  // Whether prepare() has got work since the last call.
  bool take_request();
  // For any one thread, without the turn.
  void prepare();

 private:
  struct alignas(16) Page {
    uint64_t users = 0;  // rows and Places
  };
  struct Place {
    Page* page = nullptr;
    size_t used = kPageBytes;
  };

  void move(Place& place, Place to);
  void leave(Page* page);
  void keep_or_free(Page* page);

  Place next_;
  Place committed_;
  uint64_t unrequested_bytes_ = 0;  // of the rows since the last request
  std::atomic<Page*> spare_{nullptr};
  std::atomic<bool> requested_{false};
};

}  // namespace kvorum::storage
