#include "tests/sim/world.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace kvorum {

// These replace the functions in src/base. A broken invariant ends the simulation and prints its
// seed. A process that gives up is a crash of its node.
void check_failed(const char* file, int line, const char* condition, std::string_view detail) {
  throw sim::Violation(fmt::format("CHECK failed at {}:{}: {} {}", file, line, condition, detail));
}
void die(std::string_view message) {
  throw sim::ProcessDied{std::string(message)};
}

}  // namespace kvorum

namespace kvorum::sim {

void World::at(Time time, std::function<void()> act) {
  events_.push({time < now_ ? now_ : time, sequence_++, std::move(act)});
}

void World::run_until(Time time) {
  while (!events_.empty() && events_.top().time <= time) {
    // Pushing events meanwhile does not affect the one that was taken out.
    Event event = std::move(const_cast<Event&>(events_.top()));
    events_.pop();
    // A nested run may already have advanced further.
    if (event.time > now_) now_ = event.time;
    ++events_run_;
    event.act();
  }
  if (time > now_) now_ = time;
}

void World::let_pass(Time duration) {
  if (wait_ends_.size() >= kDepthMax) return;
  struct Wait {
    ~Wait() { ends.pop_back(); }
    std::vector<Time>& ends;
  } wait{wait_ends_};
  wait_ends_.push_back(now_ + duration);
  run_until(now_ + duration);
}

Time World::within_waits(Time duration) const {
  for (const Time end : wait_ends_) duration = std::min(duration, std::max(end, now_) - now_);
  return duration;
}

void World::print(const std::string& line) const {
  fmt::print(stderr, "{:>10.3f} {}{}\n", static_cast<double>(now_) / kMillisecond,
             std::string(wait_ends_.size() * 2, ' '), line);
}

void World::fail(const std::string& what) const {
  throw Violation(
      fmt::format("seed {}, {} ms: {}", seed_, static_cast<double>(now_) / kMillisecond, what));
}

}  // namespace kvorum::sim
