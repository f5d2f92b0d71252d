// Machine: an address and a data folder, on which processes start and end. It does what Node::open
// does before a node runs, and may lose its power at each step of a takeover.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "identity/new_cluster.h"
#include "tests/sim/fleet/folder.h"

namespace kvorum::sim::fleet {

class Fleet;
class Process;

class Machine final : private identity::Survivor {
 public:
  Machine(Fleet& fleet, std::string its_name, std::string its_site, bool is_replica);
  ~Machine() override;

  const std::string name;
  const std::string site;
  const bool replica;
  std::string address;
  bool moved = false;
  bool lists_replicas = true;
  int secret = 0;
  Folder folder;

  // Null while none runs.
  Process* process() const { return process_.get(); }
  // Changes whenever a process ends.
  uint64_t run() const { return run_; }
  // Whether its last process has ended for good. An operator then empties the folder.
  bool was_stopped() const { return was_stopped_; }
  UnixMillis wall_ms() const;
  // Runs `act` later, unless the process has ended by then.
  void later(Time delay, std::function<void()> act);

  // The machine stays off until power_on().
  void power_off();
  void power_on();
  void restart(Time delay);
  void wipe();
  void force_new_cluster();

  // The ends of identity::Core. They take effect after the current event.
  void end(const identity::Begin& begin);
  void end(const identity::Restart& restart);
  void end(const identity::Stop& stop);

 private:
  void halt();
  void start(bool is_new = false);
  raft::Member member() const;
  identity::Stored stored(bool is_new);
  void leave_cluster();
  void may_lose_power();
  Status save(const identity::Identity& identity) override;
  Result<EventId> execute_log(raft::EntryPtr last) override;
  Status begin_history(const raft::Configuration& configuration) override;

  Fleet& fleet_;
  World& world_;
  const UnixMillis clock_ahead_ms_;
  std::unique_ptr<Process> process_;
  uint64_t run_ = 0;
  bool powered_ = true;
  bool was_stopped_ = false;
  // The operator repeats force-new-cluster until it is complete.
  std::optional<identity::TakeoverPlan> forced_;
};

}  // namespace kvorum::sim::fleet
