// AppliedWaits: runs functions once this node has applied an entry, or has had enough time to. A
// node that was too slow makes nobody wait until it has reached that entry. Used by the loop's
// thread only, except any().
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>

#include "server/session/loop_context.h"

namespace kvorum::server {

class AppliedWaits {
 public:
  explicit AppliedWaits(const LoopContext& loop) : loop_(loop) {}

  // `then` may be called before this returns.
  void wait(uint64_t index, std::function<void()> then);
  bool any() const { return any_.load(); }
  // Call this regularly, and whenever entries were applied while any() was true.
  void look();

 private:
  struct Waiting {
    uint64_t index = 0;
    Monotonic deadline{0};
    std::function<void()> then;
  };

  const LoopContext& loop_;
  std::deque<Waiting> waiting_;
  std::atomic<bool> any_{false};
  uint64_t missed_index_ = 0;
};

}  // namespace kvorum::server
