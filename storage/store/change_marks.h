// ChangeMarks: tells the owners of row copies whether a row may have changed since it was copied.
// The writer marks a row before it commits the change, so a view that shows the change also finds
// the mark. Rows share marks. So an unchanged row may seem to have changed, but never the other way
// round.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include "base/string_hash.h"

namespace kvorum::storage {

class ChangeMarks {
 public:
  // Moments are counted in commits.
  using Moment = uint64_t;

  // Without `copies`, no copies are kept and nothing is marked.
  explicit ChangeMarks(bool copies)
      : marks_(copies ? std::make_unique<std::atomic<Moment>[]>(kMarks) : nullptr) {}

  // Called by the writer within its transaction. The marks of a rolled-back transaction remain, and
  // are harmless.
  void change(std::string_view key) {
    if (marks_ == nullptr) return;
    marks_[StringHash()(key) % kMarks].store(next(), std::memory_order_release);
  }
  void change_all() { all_.store(next(), std::memory_order_release); }
  void committed() { now_.store(next(), std::memory_order_release); }

  // Called by readers. A copy made in a view is valid as of the moment before the view was taken.
  Moment now() const { return now_.load(std::memory_order_acquire); }
  // Prefetches the mark of a row that is about to be checked.
  void expect(uint64_t hash) const { __builtin_prefetch(&marks_[hash % kMarks]); }
  bool may_have_changed(uint64_t hash, Moment since) const {
    return marks_[hash % kMarks].load(std::memory_order_acquire) > since ||
           all_.load(std::memory_order_acquire) > since;
  }

 private:
  // Small enough for the processor's caches, because every write accesses the marks.
  static constexpr size_t kMarks = size_t{1} << 17;

  Moment next() const { return now_.load(std::memory_order_relaxed) + 1; }

  const std::unique_ptr<std::atomic<Moment>[]> marks_;
  std::atomic<Moment> all_{0};
  std::atomic<Moment> now_{0};
};

}  // namespace kvorum::storage
