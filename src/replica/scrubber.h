// Scrubber: the stage that scrubs the store (storage::Store::scrub): slowly at regular times, and
// at full speed on request (ScrubState). It only reports damage; Divergence has the store rebuilt.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <vector>

#include "base/clock.h"
#include "base/mailbox.h"
#include "base/waker.h"
#include "config/config.h"
#include "replica/node_state.h"
#include "storage/store/store.h"

namespace kvorum::replica {

class Scrubber final : public Stage {
 public:
  // `remember` is called when ScrubState::damaged is about to change.
  Scrubber(storage::Store& store, const Clock& clock, NodeState& state, Waker& waker,
           std::function<void(bool damaged)> remember);

  // These two are for the control loop. look() is cheap, and begins a scrub if one is due.
  void set_options(const Config::Storage& options);
  void look();
  // Any thread. Ends the running scrub soon, and all later ones.
  void stop() { stopping_.store(true); }

  bool drain() override;

 private:
  struct Scrub {};

  bool is_requested() const { return state_.scrub.requested.load() > state_.scrub.answered.load(); }
  Monotonic pause() const;
  storage::ScrubResult scrub_slowly();
  void report(const storage::ScrubResult& result);

  storage::Store& store_;
  const Clock& clock_;
  NodeState& state_;
  const std::function<void(bool damaged)> remember_;
  Mailbox<Scrub> mailbox_;
  std::vector<Scrub> inbox_;
  Monotonic interval_{0};
  std::atomic<uint64_t> bytes_per_second_{0};
  std::atomic<bool> stopping_{false};
  // The rest belongs to the stage while this is true, and otherwise to the control loop.
  std::atomic<bool> running_{false};
  Monotonic rested_since_;
  bool looks_for_recovery_;  // until a regular scrub has finished
  bool was_intact_ = false;  // at the last regular scrub
};

}  // namespace kvorum::replica
