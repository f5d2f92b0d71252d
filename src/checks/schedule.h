// Schedule: decides when the probe of each check runs, and collects the results. The checker's
// thread. A job waits, runs, or has a result that is not settled yet, so no queue outgrows the
// jobs. Invariant: probes that hang hold at most half of the sockets for long.
#pragma once

#include <array>
#include <set>
#include <unordered_map>
#include <vector>

#include "checks/prober.h"
#include "checks/subjects.h"

namespace kvorum::checks {

class Schedule final : public Probes {
 public:
  struct Finding {
    uint64_t id = 0;
    client::Health health = client::Health::kCritical;
    std::string output;
    Monotonic at{0};
  };
  using Warn = std::function<void(std::string_view)>;

  Schedule(net::EventLoop& loop, const Settings& settings, HostNames& names, Warn warn);
  ~Schedule() override;

  uint64_t add(const client::Check& check, const client::Endpoint& endpoint, bool at_once) override;
  void remove(uint64_t id) override;

  // Starts what is due. A long gap between two calls counts as a stall of this thread.
  void tick();
  Monotonic last_stall();
  // Their jobs rest until settle().
  std::vector<Finding> take_findings() { return std::exchange(findings_, {}); }
  // `confirmed`: it is no failure, or this node has heard from a majority since. Returns whether
  // the finding counts. If not, the probe is repeated.
  bool settle(const Finding& finding, bool confirmed);

 private:
  // By how long the last probe of a job took.
  enum Lane : uint8_t { kQuick, kUntried, kSlow };
  using Queue = std::set<std::pair<Monotonic, uint64_t>>;

  struct Job {
    Result<Target> target;
    Monotonic interval{0};
    Lane lane = kUntried;
    Queue* queue = nullptr;
    Monotonic time{0};  // in `queue`: when it is due, or when it started
    Monotonic stalled_before{0};
    bool was_doubted = false;
  };

  Monotonic observe_time();
  void move(uint64_t id, Job& job, Queue* queue, Monotonic time);
  void wait_for_turn(uint64_t id, Job& job);
  bool is_due(Lane lane) const;
  bool start_next(Lane lane);
  void demote_slow_probes();
  void publish_gauges();
  void count(std::optional<client::Health> health, Monotonic took);
  void on_done(uint64_t id, std::optional<client::Health> health, std::string output);

  const size_t running_max_;  // for each of the two queues
  const Warn warn_;
  Counters* const counters_;
  SystemClock clock_;
  Monotonic now_;
  Monotonic stalled_{0};  // in all
  Monotonic last_stall_{0};
  uint64_t last_id_ = 0;
  std::unordered_map<uint64_t, Job> jobs_;
  std::array<Queue, 3> waiting_;
  Queue running_quick_;
  Queue running_slow_;
  std::vector<Finding> findings_;
  Prober prober_;
};

}  // namespace kvorum::checks
