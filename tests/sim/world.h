// World: virtual time, random numbers and scheduled events. One thread and one seed determine
// everything. A stage that "blocks" runs the world from inside itself (let_pass), so the rest of
// its node and all other nodes continue while it is inside an operation.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <functional>
#include <queue>
#include <stdexcept>
#include <string>
#include <vector>

#include "base/splitmix64.h"

namespace kvorum::sim {

// Microseconds since the start of the simulation.
using Time = uint64_t;
inline constexpr Time kMillisecond = 1000;
inline constexpr Time kSecond = 1'000'000;

// A guarantee was broken.
struct Violation : std::runtime_error {
  using std::runtime_error::runtime_error;
};
// Thrown through a stage when its node loses power.
struct PowerCut {};
// Thrown when die() is called: the process of a node has ended.
struct ProcessDied {
  std::string message;
};

class World {
 public:
  World(uint64_t seed, bool traced) : seed_(seed), random_state_(seed), traced_(traced) {}

  uint64_t seed() const { return seed_; }
  Time now() const { return now_; }
  uint64_t events_run() const { return events_run_; }

  uint64_t random() { return splitmix64(random_state_); }
  // A random number below `bound`, or 0 if `bound` is 0.
  uint64_t random(uint64_t bound) { return bound == 0 ? 0 : random() % bound; }
  bool chance(uint64_t percent) { return random(100) < percent; }
  bool one_in(uint64_t n) { return random(n) == 0; }

  void at(Time time, std::function<void()> act);
  void after(Time delay, std::function<void()> act) { at(now_ + delay, std::move(act)); }
  // Runs all events that are due until `time`.
  void run_until(Time time);
  // The same from inside an event. Does nothing if events are already nested too deeply.
  void let_pass(Time duration);
  // As much of `duration` as can pass without prolonging a wait that this one is nested in.
  Time within_waits(Time duration) const;

  template <class... Args>
  void trace(fmt::format_string<Args...> format, Args&&... args) {
    if (traced_) print(fmt::format(format, std::forward<Args>(args)...));
  }
  template <class... Args>
  [[noreturn]] void violated(fmt::format_string<Args...> format, Args&&... args) {
    fail(fmt::format(format, std::forward<Args>(args)...));
  }

 private:
  static constexpr size_t kDepthMax = 5;

  struct Event {
    Time time;
    uint64_t sequence;
    std::function<void()> act;
    bool operator>(const Event& other) const {
      return time != other.time ? time > other.time : sequence > other.sequence;
    }
  };

  void print(const std::string& line) const;
  [[noreturn]] void fail(const std::string& what) const;

  const uint64_t seed_;
  uint64_t random_state_;
  const bool traced_;
  Time now_ = 0;
  uint64_t sequence_ = 0;
  uint64_t events_run_ = 0;
  std::vector<Time> wait_ends_;  // of the nested calls of let_pass
  std::priority_queue<Event, std::vector<Event>, std::greater<>> events_;
};

}  // namespace kvorum::sim
