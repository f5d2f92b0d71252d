#include "replica/scrubber.h"

#include <algorithm>
#include <thread>

#include "base/compartment.h"
#include "base/logger.h"

namespace kvorum::replica {
namespace {

using ScrubVerdict = storage::ScrubResult::Verdict;

// After the start, so that a node that often restarts is scrubbed too, and after a scrub that
// failed.
constexpr std::chrono::minutes kScrubSoon{10};
// A node that has started with damage looks after this time whether its disk has recovered.
constexpr std::chrono::seconds kScrubAfterDamage{10};
constexpr std::chrono::milliseconds kScrubNap{10};

}  // namespace

Scrubber::Scrubber(storage::Store& store, const Clock& clock, NodeState& state, Waker& waker,
                   std::function<void(bool damaged)> remember)
    : store_(store),
      clock_(clock),
      state_(state),
      remember_(std::move(remember)),
      mailbox_(kUnboundedMailbox, waker),
      rested_since_(clock.monotonic()),
      looks_for_recovery_(state.scrub.damaged.load()) {
  state_.scrub.available.store(true);
}

void Scrubber::set_options(const Config::Storage& options) {
  interval_ = std::chrono::seconds(options.scrub_interval_s);
  bytes_per_second_.store(state_.rebuild_from.load() != 0 ? 0 : options.scrub_bytes_per_second);
}

Monotonic Scrubber::pause() const {
  if (state_.refuses_writes()) return Monotonic::max();
  if (looks_for_recovery_) return kScrubAfterDamage;
  if (interval_.count() == 0) return Monotonic::max();
  const bool is_well = was_intact_ && !state_.scrub.damaged.load();
  return is_well ? interval_ : std::min<Monotonic>(interval_, kScrubSoon);
}

void Scrubber::look() {
  if (running_.load() || (!is_requested() && clock_.monotonic() - rested_since_ < pause())) return;
  running_.store(true);
  mailbox_.post(Scrub{});
}

bool Scrubber::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  inbox_.clear();
  if (is_requested()) {
    const uint64_t request = state_.scrub.requested.load();
    const auto may_read = [this, used = state_.disk_used_bytes.load()](uint64_t) {
      state_.scrub.pages_read.fetch_add(1, std::memory_order_relaxed);
      return !stopping_.load() && !state_.exhausts_disk(used);
    };
    // The kernel's cache may still have a page that is damaged on the disk.
    const storage::ScrubResult result = store_.scrub({state_.scrub.damaged.load(), may_read});
    report(result);
    state_.scrub.inconclusive.store(result.verdict == ScrubVerdict::kUnknown);
    state_.scrub.answered.store(request);
  } else {
    const storage::ScrubResult result = scrub_slowly();
    report(result);
    looks_for_recovery_ &= result.verdict == ScrubVerdict::kUnknown;
    was_intact_ = result.verdict == ScrubVerdict::kIntact;
    rested_since_ = clock_.monotonic();
  }
  running_.store(false);
  return true;
}

// Its checkpoint stays on the disk meanwhile, so it gives way if the disk fills.
storage::ScrubResult Scrubber::scrub_slowly() {
  const uint64_t used_before = state_.disk_used_bytes.load();
  Monotonic earned_until = clock_.monotonic();
  const auto may_read = [&](uint64_t bytes) {
    // Time that a slow disk has taken is not made up for.
    earned_until = std::max(earned_until, clock_.monotonic() - kScrubNap);
    for (;; std::this_thread::sleep_for(kScrubNap)) {
      halt_if_failed();
      if (stopping_.load() || is_requested() || state_.refuses_writes() ||
          state_.outgrows_disk(used_before)) {
        return false;
      }
      const uint64_t speed = bytes_per_second_.load();
      const Monotonic cost(speed == 0 ? 0 : bytes * std::nano::den / speed);
      if (clock_.monotonic() < earned_until + cost) continue;
      earned_until += cost;
      return true;
    }
  };
  return store_.scrub({.bypasses_cache = true, .may_read = may_read});
}

void Scrubber::report(const storage::ScrubResult& result) {
  const bool damaged = result.verdict == ScrubVerdict::kDamaged;
  if (result.verdict != ScrubVerdict::kUnknown && damaged != state_.scrub.damaged.load()) {
    remember_(damaged);
  }
  if (result.verdict == ScrubVerdict::kUnknown) {
    if (!stopping_.load()) log_info("the scrub of the store did not finish: {}", result.reason);
  } else if (damaged) {
    log_error(
        "{}. It is rebuilt as soon as an intact voter leads. If there is none, save the keys "
        "that can still be read with 'kvorum salvage', or restore a backup into another folder",
        result.reason);
    state_.scrub.damaged.store(true);
  } else {
    if (state_.scrub.damaged.exchange(false)) log_info("the store is no longer damaged");
    state_.scrub.intact_unix_s.store(clock_.wall_ms() / 1000);
  }
}

}  // namespace kvorum::replica
