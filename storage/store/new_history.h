// Turns the state of one cluster into the start of another, independent one. The old cluster may
// have continued after this state, and so may other clusters that were made from it. The state
// knows nothing of them, so the wall clock decides where the new history begins.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "base/clock.h"
#include "base/result.h"
#include "storage/store/store.h"

namespace kvorum::storage {

// The highest revision at which a history may begin. As many more are exact in a double.
inline constexpr uint64_t kFirstRevisionMax = uint64_t{1} << 52;

struct HistoryStart {
  uint64_t revision = 0;
  uint32_t serial_offset = 0;
};

// The revision is the Unix time in microseconds. It is above those of all earlier histories if the
// clocks were right, and none has averaged more than a million revisions per second. It is also
// above `used_max`, the operator's bound for earlier revisions. Without that bound, a clock that is
// evidently wrong is an error.
//
// A DNS serial has only 32 bits, and may advance by less than 2^31 (RFC 1982). So it follows a
// slower clock of 31 bits, and its highest bit puts it ahead of the serial of `state`.
Result<HistoryStart> choose_history_start(const AppliedState& state, UnixMillis now,
                                          std::optional<uint64_t> used_max);

// Changes the store in `options.folder`, which must not be open, in one durable step. Its members
// become those of `configuration`, the revision jumps to `start`, and the event history begins
// there. So a client that asks for events after an older id is told that they are gone. No entry of
// the old cluster may be executed afterwards: its results depend on the revision. The same step
// stores `rows`. If there are any, the store must already have element rows, and no postponed
// changes.
Result<AppliedState> begin_new_history(const StoreOptions& options,
                                       const raft::Configuration& configuration,
                                       const HistoryStart& start, std::span<const ElementRow> rows);

}  // namespace kvorum::storage
