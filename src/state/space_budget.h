// SpaceBudget: how much writes may still add to the store. The leader logs it from the room that a
// majority has reported, since feature level 11. All members count alike, so the unit is logical
// bytes: keys, values, a fixed overhead for each row, and the history.
//
//   row = due_row(kNeverDue, kSpaceBudget) -> used:u64le limit:u64le spare:u64le
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "storage/store/store.h"

namespace kvorum::command {

// What a row or an event takes besides its bytes.
inline constexpr uint64_t kRowOverheadBytes = 32;

struct SpaceBudget {
  // What writes have added since the first budget. Removals do not lower it, because the disk gets
  // their space back only later. Then members report more room, and the leader raises the limit.
  uint64_t used = 0;
  uint64_t limit = 0;  // for `used`
  // Beyond the limit, for writes that drain or edit data, and for the events of removals.
  uint64_t spare = 0;
  bool operator==(const SpaceBudget&) const = default;

  uint64_t room() const { return limit - std::min(limit, used); }
  uint64_t room_with_spare() const { return limit + spare - std::min(limit + spare, used); }
};

// Nothing if no budget was logged yet. Then no write is refused.
std::optional<SpaceBudget> read_space_budget(storage::View& view);
void write_space_budget(storage::Transaction& transaction, const SpaceBudget& budget);

}  // namespace kvorum::command
