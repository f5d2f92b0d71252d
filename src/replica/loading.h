// Loading: how much of its log a starting node has replayed, and how far its preparation is after
// that (node/preparation.h). Until both have finished, and while the feature level is below the
// floor, clients get -LOADING, as from a Redis that is reading its data.
// The control loop begins and ends it; any thread may read it.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/clock.h"

namespace kvorum::replica {

inline constexpr std::string_view kAwaitsLevel =
    "the data are below feature level 11, and are served once the leader and a majority of the "
    "voters run this version: upgrade and start the other members";

class Loading {
 public:
  // The changes up to this revision are of entries from before the start, and notify nobody again.
  // The applier says so before it commits them, since a loop may then read them.
  void note_replayed(uint64_t revision) { replayed_revision_.store(revision); }
  bool was_replayed(uint64_t revision) const { return revision <= replayed_revision_.load(); }

  // The replay takes so long that clients are told. It is of the entries after `from`, up to `to`.
  void begin(uint64_t from, uint64_t to, Monotonic now, UnixMillis wall);
  void end() { active_.store(false); }
  // The replay is done, and only the feature level is missing. False if that was known.
  bool await_level() { return !awaits_level_.exchange(true); }
  bool active() const { return active_.load(std::memory_order_relaxed); }
  void begin_preparation(Monotonic now, UnixMillis wall);
  void set_prepared(uint64_t percent) { prepared_percent_.store(percent); }
  void end_preparation() { prepares_.store(false); }
  bool prepares() const { return prepares_.load(std::memory_order_acquire); }
  // The node is stopping: the rest of the log is not executed.
  void abandon() { abandoned_.store(true); }
  bool abandoned() const { return abandoned_.load(std::memory_order_relaxed); }

  struct Progress {
    uint64_t percent = 0;
    std::chrono::seconds left{0};  // estimated from the pace so far
    uint64_t began_unix_s = 0;
  };
  Progress progress(uint64_t applied, Monotonic now) const;
  // The error for clients.
  std::string refusal(uint64_t applied, Monotonic now) const;

 private:
  std::atomic<uint64_t> replayed_revision_{0};
  std::atomic<bool> active_{false};
  std::atomic<bool> awaits_level_{false};
  std::atomic<bool> abandoned_{false};
  std::atomic<bool> prepares_{false};
  std::atomic<uint64_t> prepared_percent_{0};
  std::atomic<uint64_t> from_{0};
  std::atomic<uint64_t> to_{0};
  std::atomic<int64_t> began_ns_{0};
  std::atomic<uint64_t> began_unix_s_{0};
};

}  // namespace kvorum::replica
