// CommandTimes: how long the items of one entry took, for SLOWLOG and the statistics. No result of
// an entry depends on it. Owned by the executor.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "base/clock.h"

namespace kvorum::command {

class CommandTimes {
 public:
  struct InTransaction {
    size_t item = 0;
    size_t command = 0;
    Monotonic elapsed{0};
  };

  // Without a clock, all times are 0.
  void measure_with(const Clock& clock) { clock_ = &clock; }
  Monotonic now() const { return clock_ != nullptr ? clock_->monotonic() : Monotonic(0); }
  // The time since the last lap.
  Monotonic lap() {
    const Monotonic ended = now();
    return ended - std::exchange(lap_began_, ended);
  }

  // The entry is executed from this item on, perhaps not for the first time.
  void begin_at(size_t item) {
    items.resize(item);
    std::erase_if(in_transactions, [item](const InTransaction& each) { return each.item >= item; });
  }

  std::vector<Monotonic> items;
  std::vector<InTransaction> in_transactions;  // in order; their times are part of `items`

 private:
  const Clock* clock_ = nullptr;
  Monotonic lap_began_{0};
};

}  // namespace kvorum::command
