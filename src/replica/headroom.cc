#include "replica/headroom.h"

#include <chrono>

#include "base/logger.h"
#include "base/overflow.h"

namespace kvorum::replica {
namespace {

// Beyond the margin that overflow keeps, for what a write takes until the meter asks again.
constexpr uint64_t kHeadroomBytesMin = 4 << 20;
constexpr uint64_t kGainedBytesMin = 32 << 20;
// Another program may have taken the room for a moment.
constexpr std::chrono::seconds kRetryAfter{60};
// Long enough for a leader to hand over, and for the next one to answer LackOfRoom.
constexpr std::chrono::seconds kPatienceWithOthers{20};

}  // namespace

void Headroom::begin(bool may_wait) {
  may_wait_ = may_wait;
  is_exhausted_ = false;
  first_room_.reset();
}

// If the budget is used up, a majority is full too, and the write stays within a limit that is
// meant for every member.
bool Headroom::allows_more() {
  if (!pause_ || !may_wait_ || insists_ || !state_.has_peers.load() || state_.space.is_used_up()) {
    return true;
  }
  const uint64_t room = overflow::room_bytes();
  if (!first_room_) first_room_ = room;
  is_exhausted_ = room < kHeadroomBytesMin;
  return !is_exhausted_;
}

bool Headroom::wait(const std::atomic<int>& snapshots) {
  if (!is_exhausted_) return true;
  log_error(
      "a write needs more memory and disk space than this node has. It waits until it has more "
      "room, or until the cluster's data fit on its disk");
  const uint64_t wanted = first_room_.value_or(0) + kGainedBytesMin;
  const Monotonic retry_at = clock_.monotonic() + kRetryAfter;
  const auto gives_way = [&] { return stops_.load() || snapshots.load() > 0; };
  state_.lacks_headroom.store(true);
  while (!gives_way() && !insists_ && overflow::room_bytes() < wanted &&
         clock_.monotonic() < retry_at) {
    pause_();
    insists_ = !is_spared();
  }
  state_.lacks_headroom.store(false);
  if (stops_.load()) state_.loading.abandon();
  return !gives_way();
}

// A member that waits logs nothing. So if the others need it, it tries with the last of its memory.
bool Headroom::is_spared() {
  const Monotonic now = clock_.monotonic();
  if (state_.is_spared.exchange(false) || state_.snapshot_arrives.load() || !spared_at_) {
    spared_at_ = now;
  }
  return now - spared_at_.value_or(now) < kPatienceWithOthers;
}

void Headroom::committed() {
  insists_ = false;
  spared_at_.reset();
}

}  // namespace kvorum::replica
