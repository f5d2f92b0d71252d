// Node: a simulated node. Runs the real stages of the write path, scheduled by the world, on a
// simulated disk, store, clock and network. It crashes, pauses, and restarts with what is durable.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "base/waker.h"
#include "peer/route.h"
#include "replica/applier.h"
#include "replica/log_writer.h"
#include "replica/raft_stage.h"
#include "replica/snapshotter.h"
#include "tests/sim/cluster/disk.h"
#include "tests/sim/cluster/promise.h"
#include "tests/sim/cluster/sim_store.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Connections;
class NodeLoops;
class NodeWatches;
class Simulation;

inline constexpr uint32_t kClientLoopsMax = 2;
// The stages know Connections as one more loop behind the real ones.
inline constexpr uint32_t kConnectionsLoop = kClientLoopsMax;

// The monotonic clock runs at its own rate. The wall clock is correct until it is changed.
class NodeClock final : public Clock {
 public:
  NodeClock(const World& world, uint64_t parts_per_million)
      : world_(world), parts_per_million_(parts_per_million) {}
  Monotonic monotonic() const override { return std::chrono::microseconds(micros()); }
  UnixMillis wall_ms() const override { return wall_us() / 1000; }
  uint64_t wall_us() const override {
    return static_cast<uint64_t>(kWallAtStart + static_cast<int64_t>(world_.now()) + offset_us_);
  }
  // From now on, the wall clock is wrong by this much.
  void set_wrong(int64_t by_us) { offset_us_ = by_us; }
  // Converts a duration on this clock to the world's time.
  Time world_time(Time own) const { return own * 1'000'000 / parts_per_million_; }

  static constexpr int64_t kWallAtStart = 1'700'000'000'000'000;

 private:
  uint64_t micros() const { return kSecond + world_.now() * parts_per_million_ / 1'000'000; }

  const World& world_;
  const uint64_t parts_per_million_;
  int64_t offset_us_ = 0;
};

// Options for one start of a node. They may differ between members.
struct MemberOptions {
  raft::CoreOptions core;
  replica::RaftStageOptions stage;
  uint64_t catch_up_log_bytes = 0;
};

class Node final : public replica::ClientGateway, public replica::PeerGateway {
 public:
  enum Kind : uint8_t { kRaft, kLog, kApply, kSnapshot };
  static constexpr size_t kKinds = 4;

  Node(Simulation& simulation, raft::NodeId id, raft::Configuration first);
  ~Node() override;

  raft::NodeId id() const { return id_; }
  bool running() const { return stages_ != nullptr && !crash_pending_; }
  bool gone() const { return gone_; }  // it was removed from the cluster, or lost its disk
  bool paused() const;
  // The total duration of its pauses.
  Time time_paused() const { return time_paused_; }
  // A clock that stands still during its pauses.
  Time time_awake() const;
  // Called for each message. Looks up the sender if there is no link to it.
  void heard_from(raft::NodeId from, const peer::Message& message);
  // Changes with every start. Requests to an earlier incarnation are never answered.
  uint64_t incarnation() const { return incarnation_; }

  void start();
  void crash();
  void crash_and_restart(Time delay);
  // Ends it for good, without a word to the cluster.
  void lose_disk();
  // Stops everything in the node for this long.
  void pause(Time duration);
  // For this long, requests of its clients may be refused.
  void trouble_for(Time duration) { trouble_until_ = world_.now() + duration; }
  bool in_trouble() const { return trouble_until_ > world_.now(); }
  // Stops the machine and restarts it with an older copy of its data folder. False if there is
  // none. The node must notice this and leave the cluster.
  bool put_old_folder_back();
  // Corrupts its state. The other members must detect this.
  void spoil_state();
  // True from then until its state has been replaced.
  bool has_spoiled_state();
  // True while it waits for a snapshot that replaces its state. It must not serve clients then.
  bool being_rebuilt() const { return running() && state().rebuild_from.load() != 0; }
  bool serves_clients() const { return running() && state().rebuild_from.load() == 0; }
  // Operations on the disk wait for this long.
  void hang_disk(Time duration);
  bool disk_hangs() const { return disk_hangs_until_ > world_.now(); }
  // Gives the disk less room than writes need, or enough again.
  void set_disk_low(bool low);
  void recover_from_faults();

  replica::RaftStage& raft();
  const replica::NodeState& state() const;
  SimStore& store();
  NodeClock& clock() { return clock_; }
  const NodeClock& clock() const { return clock_; }
  Disk& disk() { return disk_; }
  const MemberOptions& options() const { return options_; }
  peer::Router& router(raft::NodeId to) { return routers_[to]; }
  // The configuration in its applied state.
  raft::Configuration configuration() { return *store().applied_state().configuration; }

  // Runs `act` when the node is awake, unless it has restarted by then.
  void when_awake(Time delay, std::function<void()> act);
  // Takes a checkpoint and passes it to `taken`, or null if the disk has no room.
  void checkpoint(std::function<void(Image)> taken);
  // Its clients, while it is running.
  Connections& connections();
  // Null if this incarnation has no client loops, or has ended.
  NodeLoops* loops();
  // The members that it has links to.
  std::shared_ptr<const std::vector<raft::Member>> members() const { return members_; }
  // Its watchers. Only while it is running and not inside an operation.
  NodeWatches& watches();
  bool watches_busy() const { return busy() || paused(); }
  // Requests a membership change through this node.
  void change(replica::AdminRequest request);
  size_t changes_open() const { return changes_open_; }

  // The node's slowness: the maximum delay of a stage's turn, and of a sync.
  Time delay_max(Kind kind) const { return delays_[kind]; }
  void set_delay_max(Kind kind, Time delay) { delays_[kind] = delay; }
  // Cuts the power during the n-th operation on the log from now.
  void cut_power_after(uint64_t operations) { operations_left_ = operations; }
  // Planned disk faults may end its process.
  void expect_death() { may_die_ = true; }
  // The time for reads. A mutation makes it lag behind the clock.
  Monotonic read_clock() const;

 private:
  class StepWaker final : public Waker {
   public:
    StepWaker(Node& node, Kind kind) : node_(node), kind_(kind) {}
    void wake() override { node_.wake(kind_); }

   private:
    Node& node_;
    const Kind kind_;
  };
  // Everything that is lost in a crash.
  struct Stages;
  struct FolderCopy {
    Image store;
    Disk::Copy log;
    replica::Incarnation last_run;
  };
  struct Turn {
    bool scheduled = false;
    bool running = false;
    bool again = false;
  };

  void batch_done(uint32_t loop, replica::BatchOutcome outcome) override;
  void batch_executed(uint32_t loop, uint64_t batch,
                      const std::vector<command::ReachedRevision>& reached) override;
  void events(std::shared_ptr<const replica::LiveEvents> events) override;
  void read_granted(uint32_t loop, uint64_t context, bool granted, raft::Index index) override;
  void events_skipped() override;
  void published(std::vector<command::ScriptMessage> messages) override;
  void applied_moved(raft::Index index) override;
  void slow(replica::SlowNote) override {}

  void send(raft::NodeId to, peer::Message message) override;
  void members_changed(const std::vector<raft::Member>& members) override;
  void send_snapshot(const raft::Member& peer, raft::Index at_least) override;
  void removed() override;
  void diverged(std::string how) override;
  void rebuilt() override;

  void begin_again(bool diverged);
  void check_proposes_nothing(const peer::Message& message) const;
  void wake(Kind kind);
  void run_turn(Kind kind);
  void drain(Kind kind);
  // Lets time pass inside an operation, during which the node may crash.
  void take_time(Time max);
  bool store_step_fails();
  std::optional<WorkingOptions> draw_working_options();
  void schedule_write_back();
  void before_write_back_step();
  void free_turn();
  void on_disk_operation(bool sync);
  bool busy() const;
  void fall();
  void open_stages();
  void set_alarm(std::optional<Monotonic> time);
  void schedule_tick();
  replica::Incarnation begin_incarnation(const storage::AppliedState& applied);
  void spoil_time();
  void freeze_time();
  void logged(const raft::Entry& entry);

  Simulation& simulation_;
  World& world_;
  const raft::NodeId id_;
  NodeClock clock_;
  Disk disk_;
  Image durable_;
  Promise promise_;
  std::array<StepWaker, kKinds> wakers_;
  std::array<Turn, kKinds> turns_{};
  std::array<Time, kKinds> delays_{};
  std::unique_ptr<Stages> stages_;
  uint64_t incarnation_ = 0;
  bool crash_pending_ = false;
  bool maintains_store_ = false;  // it is in a write-back that no stage has asked for
  bool gone_ = false;
  replica::Incarnation last_incarnation_;  // durable
  bool may_die_ = false;
  Time restart_delay_ = 0;
  Time paused_until_ = 0;
  Time paused_from_ = 0;
  Time time_paused_ = 0;
  // A pause may be cut short, but what it has deferred still waits for its planned end.
  Time deferred_until_ = 0;
  Time disk_hangs_until_ = 0;
  Time trouble_until_ = 0;
  std::optional<FolderCopy> old_folder_;
  bool has_old_folder_ = false;  // it runs with an old copy
  bool spoiled_ = false;         // at any time
  bool diverged_ = false;        // recorded in its folder
  bool disk_low_ = false;
  uint64_t steps_until_rollback_ = 0;  // counts steps of store transactions
  MemberOptions options_;
  std::map<raft::NodeId, peer::Router> routers_;
  std::shared_ptr<const std::vector<raft::Member>> members_;
  uint64_t operations_left_ = 0;
  EventId seen_;
  bool tells_all_ = false;  // reports changes even without watchers
  size_t changes_open_ = 0;
};

}  // namespace kvorum::sim
