#include "storage/working_set/history_area.h"

#include <new>
#include <utility>

namespace kvorum::storage {

namespace {

constexpr std::align_val_t kHistoryPageAlignment{HistoryArea::kPageBytes};
constexpr size_t kPagedRowBytesMax = HistoryArea::kPageBytes / 8;

}  // namespace

HistoryArea::~HistoryArea() {
  leave(next_.page);
  leave(committed_.page);
  ::operator delete(spare_.load(), kHistoryPageAlignment);
}

void* HistoryArea::allocate(size_t bytes) {
  if (bytes > kPagedRowBytesMax) return nullptr;
  bytes += -bytes % alignof(Page);
  unrequested_bytes_ += bytes;
  if (bytes > kPageBytes - next_.used) {
    Page* const spare = spare_.exchange(nullptr);
    if (spare == nullptr) return nullptr;
    move(next_, {spare, sizeof(Page)});
  }
  ++next_.page->users;
  return reinterpret_cast<char*>(next_.page) + std::exchange(next_.used, next_.used + bytes);
}

void HistoryArea::release(const void* row) {
  char* const address = static_cast<char*>(const_cast<void*>(row));
  leave(reinterpret_cast<Page*>(address - reinterpret_cast<uintptr_t>(address) % kPageBytes));
}

void HistoryArea::commit() {
  move(committed_, next_);
}

void HistoryArea::roll_back() {
  move(next_, committed_);
}

// A node that has hardly been written to gets no page.
bool HistoryArea::take_request() {
  if (unrequested_bytes_ < kPageBytes / 4 || spare_.load() != nullptr) return false;
  unrequested_bytes_ = 0;
  return !requested_.exchange(true);
}

void HistoryArea::prepare() {
  constexpr size_t kSmallPageBytes = 4096;
  if (!requested_.exchange(false) || spare_.load() != nullptr) return;
  void* const memory = ::operator new(kPageBytes, kHistoryPageAlignment);
  for (size_t at = 0; at < kPageBytes; at += kSmallPageBytes) static_cast<char*>(memory)[at] = 0;
  keep_or_free(new (memory) Page);
}

void HistoryArea::move(Place& place, Place to) {
  if (to.page != nullptr) ++to.page->users;
  leave(std::exchange(place, to).page);
}

void HistoryArea::leave(Page* page) {
  if (page != nullptr && --page->users == 0) keep_or_free(page);
}

void HistoryArea::keep_or_free(Page* page) {
  Page* none = nullptr;
  if (!spare_.compare_exchange_strong(none, page)) ::operator delete(page, kHistoryPageAlignment);
}

}  // namespace kvorum::storage
