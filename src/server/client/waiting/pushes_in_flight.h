// PushesInFlight: how many elements the unanswered writes of a client loop will add to lists,
// sorted sets and streams. It is an estimate: if it is too high, a try finds nothing, and if it is
// too low, a waiter needs a commit of its own. Used by the loop's thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string_view>
#include <unordered_map>

#include "command/spec.h"

namespace kvorum::server {

// Whether waiters should be tried right behind this write. Not if it is large: their tries are
// paced by the size of the stored elements.
bool may_feed_waiters(const command::CommandSpec& spec, command::Args args);
// How many elements a write adds to its first key, if that is empty. 0: unknown.
uint64_t elements_pushed(const command::CommandSpec& spec, command::Args args);

class PushesInFlight {
 public:
  // `group` is that of the command's row. `visible` is NodeState::visible_index.
  void add(std::string_view key, std::string_view group, uint64_t elements, uint64_t batch,
           uint64_t visible);
  // All batches up to this one are answered.
  void answered(uint64_t batch);
  // What the key will have, if a view that was taken before `visible` was read shows `stored`.
  uint64_t expected(std::string_view key, std::string_view group, uint64_t stored,
                    uint64_t visible) const;

 private:
  struct Push {
    uint64_t batch = 0;
    size_t hash = 0;
    uint64_t elements = 0;
  };
  struct Sum {
    uint64_t elements = 0;
    // Those that no view can have while the visible index stays the same.
    uint64_t unseen = 0;
    uint64_t visible = 0;
  };

  std::deque<Push> pushes_;
  std::unordered_map<size_t, Sum> sums_;  // by the hash of key and group
};

}  // namespace kvorum::server
