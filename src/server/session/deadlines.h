// Deadlines: since when the input of a connection has waited. A request that has to wait for the
// cluster gets server.request_timeout_ms. Once one has used that up, the connection is *stalled*:
// the requests behind it have waited as well, so their time counts from their arrival. Any progress
// ends that, so a long pipeline never times out for its length. Part of the session.
//
// Positions are those of InputPositions, and times those of LoopContext::request_time().
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/clock.h"
#include "server/failed_logins.h"

namespace kvorum::server {

struct Deadlines {
  // The input up to `end` has arrived, and that from `next` on has to wait.
  void note_input(uint64_t next, uint64_t end, Monotonic now, Monotonic timeout) {
    constexpr int kSteps = 64;
    const Monotonic step = std::max(timeout / kSteps, Monotonic(1));
    const Monotonic at = (now / step + 1) * step;
    if (arrivals_.empty() || (arrivals_.back().end < end && arrivals_.back().at != at)) {
      arrivals_.push_back({end, at});
    }
    arrivals_.back().end = end;
    // Of the input that has waited for the timeout, only the end matters.
    auto first = arrivals_.begin();
    while (first + 1 != arrivals_.end() && (first->end <= next || first[1].at + timeout <= now)) {
      ++first;
    }
    arrivals_.erase(arrivals_.begin(), first);
  }

  // A request has timed out, while the input ended at `end`.
  void stall(uint64_t end) { stalled_to = end; }
  // The input up to `end` has waited at least as long as that request.
  void expire_to(uint64_t end) { expired_to = std::max(expired_to, end); }
  void note_progress() { stalled_to = expired_to = 0; }
  // Call this before the commands of a stalled connection run.
  void expire(Monotonic now, Monotonic timeout) {
    for (const Arrival& each : arrivals_) {
      if (each.at + timeout > now) return;
      expire_to(std::min(each.end, stalled_to));
    }
  }
  // From when the time of the command that ends at `end` counts, if it began to wait at `since`.
  Monotonic start_of(uint64_t end, Monotonic since) const {
    if (end > stalled_to) return since;
    const auto found = std::ranges::lower_bound(arrivals_, end, {}, &Arrival::end);
    return found == arrivals_.end() ? since : std::min(since, found->at);
  }

  uint64_t stalled_to = 0;
  uint64_t expired_to = 0;  // commands that end at or before this position wait no more

  // The timeout of a blocking command that could not begin, in the loop's time.
  uint64_t blocking_end = 0;
  Monotonic blocking_until{0};
  // The last login that had to wait for earlier failures, and where it ends.
  uint64_t login_end = 0;
  std::unique_ptr<FailedLogins::Attempt> login;

 private:
  struct Arrival {
    uint64_t end = 0;
    Monotonic at{0};  // rounded up
  };
  std::vector<Arrival> arrivals_;  // ascending
};

}  // namespace kvorum::server
