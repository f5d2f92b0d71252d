#include "tests/sim/cluster/node.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "replica/disk_watch.h"
#include "replica/log_reader.h"
#include "tests/sim/clients/watchers.h"
#include "tests/sim/cluster/connections.h"
#include "tests/sim/cluster/mutated_commands.h"
#include "tests/sim/cluster/node_loops.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

namespace {

constexpr int64_t kDay = int64_t{24} * 3600 * kSecond;

// Entries are small here, but some must still be executed in parts.
constexpr uint64_t kPartWeight = 1000;

void publish_checkpoint(const storage::AppliedState& applied, raft::NodeId id,
                        replica::NodeState& state) {
  state.feature_level.store(applied.configuration->level);
  if (raft::find_member(applied.configuration->members, id) == nullptr) {
    state.joining_id.store(id.value());
  }
  state.checkpoint_index.store(applied.applied.index.value());
  state.key_count.store(applied.key_count);
  state.expiring_count.store(applied.expiring_count);
  state.revision.store(applied.revision);
  state.applied_stamp.store(applied.stamp);
  state.applied_index.store(applied.applied.index.value());
}

}  // namespace

using raft::NodeId;

// Destroyed in reverse order, so that stages are destroyed before what they use.
struct Node::Stages {
  explicit Stages(SimStore::Context context) : store(std::move(context)), disk(".", state) {}

  SimStore store;
  replica::NodeState state;
  replica::DiskWatch disk;  // never checks the disk
  std::unique_ptr<replica::RaftStage> raft;
  std::unique_ptr<replica::LogWriter> log_writer;
  std::unique_ptr<replica::Applier> applier;
  std::unique_ptr<replica::Snapshotter> snapshotter;
  std::unique_ptr<replica::LogReader> log_reader;  // takes its turns with the log writer
  std::unique_ptr<NodeWatches> watches;
  std::unique_ptr<Connections> connections;
  std::unique_ptr<NodeLoops> loops;

  Stage& stage(Kind kind) {
    switch (kind) {
      case kRaft:
        return *raft;
      case kLog:
        return *log_writer;
      case kApply:
        return *applier;
      case kSnapshot:
        return *snapshotter;
    }
    std::abort();
  }
};

Node::Node(Simulation& simulation, NodeId id, raft::Configuration first)
    : simulation_(simulation),
      world_(simulation.world()),
      id_(id),
      clock_(world_, simulation.draw_clock_rate()),
      wakers_{StepWaker(*this, kRaft), StepWaker(*this, kLog), StepWaker(*this, kApply),
              StepWaker(*this, kSnapshot)} {
  command::testing::MemoryStore empty;
  auto writer = empty.new_writer();
  storage::Transaction& transaction = writer->begin();
  transaction.set_configuration(first);
  transaction.set_applied({}, clock_.wall_ms(), 0);
  CHECK(transaction.commit());
  durable_ = std::make_shared<command::testing::MemoryStore>(empty);
  disk_.set_forgets_syncs(simulation.mutation() == Mutation::kForgetSync);
  recover_from_faults();
}

Node::~Node() = default;

bool Node::paused() const {
  return paused_until_ > world_.now();
}

Time Node::time_awake() const {
  return std::max(world_.now(), deferred_until_) - time_paused_;
}

void Node::recover_from_faults() {
  delays_ = {kMillisecond / 5, kMillisecond, kMillisecond, kMillisecond};
  paused_until_ = std::min(paused_until_, world_.now());
  disk_hangs_until_ = std::min(disk_hangs_until_, world_.now());
  set_disk_low(false);
  disk_.faults().set_capacity(UINT64_MAX);
  operations_left_ = 0;
}

replica::RaftStage& Node::raft() {
  return *stages_->raft;
}
const replica::NodeState& Node::state() const {
  return stages_->state;
}
Connections& Node::connections() {
  return *stages_->connections;
}
NodeLoops* Node::loops() {
  return stages_ != nullptr ? stages_->loops.get() : nullptr;
}
NodeWatches& Node::watches() {
  return *stages_->watches;
}
SimStore& Node::store() {
  return stages_->store;
}

Monotonic Node::read_clock() const {
  const bool just_woken = paused_until_ <= world_.now() &&
                          world_.now() < paused_until_ + 20 * kMillisecond && paused_until_ > 0;
  if (simulation_.mutation() == Mutation::kLeaseWithOldTime && just_woken) {
    return clock_.monotonic() - std::chrono::microseconds(world_.now() - paused_from_);
  }
  return clock_.monotonic();
}

void Node::start() {
  if (stages_ != nullptr || gone_) return;
  ++incarnation_;
  options_ = simulation_.draw_member_options(id_);
  if (simulation_.has_wrong_clock(id_)) {
    const int64_t days = world_.chance(50) ? static_cast<int64_t>(world_.random(60)) - 30 : 0;
    clock_.set_wrong(days * kDay);
    world_.trace("n{}: its clock is wrong by {} days", id_, days);
  }
  turns_ = {};
  members_ = std::make_shared<const std::vector<raft::Member>>();
  crash_pending_ = false;
  simulation_.machines().starts(*this);
  disk_.set_hook([this](bool sync) { on_disk_operation(sync); });
  try {
    open_stages();
  } catch (const PowerCut&) {
    return fall();
  } catch (const ProcessDied& died) {
    if (!may_die_) world_.violated("n{} died at its start: {}", id_, died.message);
    return fall();
  }
  world_.trace("n{} starts at index {}", id_, state().applied_index.load());
  schedule_tick();
  schedule_write_back();
  wake(kRaft);
  simulation_.network().connect(*this);
}

void Node::open_stages() {
  auto stages = std::make_unique<Stages>(
      SimStore::Context{.durable = durable_,
                        .snapshots = simulation_.snapshots(),
                        .take_time = [this] { take_time(delays_[kApply]); },
                        .has_room = [this] { return !disk_low_ && !world_.one_in(20); },
                        .step_fails = [this] { return store_step_fails(); },
                        .mutation = simulation_.mutation(),
                        .working = draw_working_options()});
  const storage::AppliedState applied = stages->store.applied_state();
  storage::WalOptions options{"wal", simulation_.segment_bytes(), id_.value()};
  storage::WalRecovery recovery;
  auto opened = storage::Wal::open(disk_, options, applied.applied.index, recovery);
  if (!opened) {
    if (may_die_) throw ProcessDied{opened.error().message};
    world_.violated("n{} can't open its log: {}", id_, opened.error().message);
  }
  // The power was cut between the two steps of an installation. The rest of the log belongs to
  // another history than the snapshot.
  if (recovery.compacted_term != raft::Term() && recovery.compacted_term != applied.applied.term) {
    recovery.entries.clear();
    recovery.hard_state.term = std::max(recovery.hard_state.term, applied.applied.term);
    CHECK((*opened)->reset(applied.applied, recovery.hard_state));
  }
  std::erase_if(recovery.entries, [&](const raft::EntryPtr& entry) {
    return entry->id.index <= applied.applied.index;
  });
  raft::Recovered recovered{recovery.hard_state,
                            {applied.applied, applied.stamp, *applied.configuration},
                            std::move(recovery.entries)};
  recovered.defends_ms = promise_.begin_run(options_.core, clock_.monotonic());
  if (simulation_.mutation() == Mutation::kForgetPromise) recovered.defends_ms = 0;
  replica::NodeState& state = stages->state;
  publish_checkpoint(applied, id_, state);
  if (diverged_) state.rebuild_from.store(std::max<uint64_t>(1, applied.applied.index.value()));
  // The other values are only reported when they are watched.
  state.disk_low.store(disk_low_);
  state.disk_free_bytes.store(2 * options_.catch_up_log_bytes);
  // With the smaller room, writes are counted exactly. A low disk has none.
  state.space.measured({.room = uint64_t{world_.chance(50) ? 64U : 4096U} << 20, .spare = 1 << 20});
  tells_all_ = world_.chance(50);
  if (tells_all_) state.interest.add_all();
  seen_ = {applied.revision, kUnknownChange};
  const replica::Incarnation incarnation = begin_incarnation(applied);
  world_.trace("n{}: run {}", id_, incarnation.number);
  raft::CoreOptions core = options_.core;
  core.id = id_;
  core.random_seed = world_.random();
  stages->raft = std::make_unique<replica::RaftStage>(raft::Core(core, std::move(recovered)),
                                                      incarnation, options_.stage, clock_, state,
                                                      *this, *this, wakers_[kRaft]);
  stages->log_writer = std::make_unique<replica::LogWriter>(
      mutated(std::move(*opened), simulation_.mutation(),
              [this](const raft::Entry& entry) { logged(entry); }),
      recovery.hard_state, stages->disk, clock_, state, *this, wakers_[kLog]);
  stages->applier = std::make_unique<replica::Applier>(stages->store, simulation_.table(), clock_,
                                                       state, *this, wakers_[kApply], kPartWeight);
  if (stages->store.has_working_set()) stages->applier->allow_speculation();
  stages->snapshotter = std::make_unique<replica::Snapshotter>(stages->store, clock_, state, *this,
                                                               wakers_[kSnapshot]);
  stages->watches = std::make_unique<NodeWatches>(simulation_, *this, state.interest);
  stages->raft->attach(*stages->log_writer, *stages->applier);
  stages->log_reader =
      std::make_unique<replica::LogReader>(disk_, "wal", *stages->raft, wakers_[kLog], 3000);
  stages->raft->attach(*stages->log_reader);
  stages->raft->attach([this](std::optional<Monotonic> time) { set_alarm(time); });
  if (!diverged_) stages->raft->recall(applied.proposers);
  stages->raft->recall(diverged_ ? replica::TermHistory({}, applied.applied, applied.stamp)
                                 : stages->applier->stored_terms());
  stages->log_writer->attach(*stages->raft, *stages->applier);
  stages->applier->attach(*stages->raft, *stages->log_writer, *stages->snapshotter);
  stages->snapshotter->attach(*stages->raft, *stages->log_writer);
  stages_ = std::move(stages);
  stages_->connections = std::make_unique<Connections>(simulation_, *this, *stages_->raft);
  stages_->connections->start();
  if (simulation_.has_client_loops() && !diverged_) {
    stages_->loops = std::make_unique<NodeLoops>(simulation_, *this, state, *stages_->snapshotter);
  }
  if (simulation_.mutation() == Mutation::kFreezeTime) freeze_time();
}

// Like DataFolder::begin_incarnation.
replica::Incarnation Node::begin_incarnation(const storage::AppliedState& applied) {
  if (simulation_.mutation() == Mutation::kIncarnationUsedAgain) return {1, 0};
  const storage::Proposer* own = applied.find_proposer(id_);
  const bool repeats = simulation_.mutation() == Mutation::kRepeatIncarnations;
  last_incarnation_ = last_incarnation_.next(own != nullptr ? own->incarnation : 0,
                                             1 + (repeats ? 0 : world_.random(1000)));
  return last_incarnation_;
}

void Node::spoil_time() {
  const Monotonic now = clock_.monotonic();
  const auto wall_us = static_cast<int64_t>(clock_.wall_us());
  replica::PublishedTime& time = stages_->state.cluster_time;
  if (!stages_->state.leader.load() || wall_us / 1000 <= static_cast<int64_t>(time.at(now))) return;
  time.set(wall_us - now.count() / 1000, now);
}

// The time never decreases.
void Node::freeze_time() {
  const Monotonic now = clock_.monotonic();
  replica::PublishedTime& time = stages_->state.cluster_time;
  const int64_t offset_us = static_cast<int64_t>(time.at(now)) * 1000 - now.count() / 1000;
  time.set(NodeClock::kWallAtStart + kDay - now.count() / 1000, now);
  time.set(offset_us, now);
}

void Node::set_alarm(std::optional<Monotonic> time) {
  if (!time) return;  // an alarm that rings needlessly does no harm
  const auto delay = std::chrono::ceil<std::chrono::microseconds>(*time - clock_.monotonic());
  when_awake(clock_.world_time(static_cast<Time>(std::max<int64_t>(delay.count(), 0) + 1)),
             [this] { raft().post(replica::RaftStage::AlarmRang{}); });
}

void Node::schedule_tick() {
  const Time tick = static_cast<Time>(std::chrono::microseconds(options_.stage.tick).count());
  when_awake(clock_.world_time(tick), [this] {
    raft().post(replica::RaftStage::Tick{});
    schedule_tick();
  });
}

void Node::when_awake(Time delay, std::function<void()> act) {
  world_.after(delay, [this, incarnation = incarnation_, act = std::move(act)]() mutable {
    if (incarnation != incarnation_ || !running()) return;
    if (paused()) return when_awake(paused_until_ - world_.now(), std::move(act));
    act();
  });
}

void Node::pause(Time duration) {
  world_.trace("n{} stands still for {} ms", id_, duration / kMillisecond);
  if (!paused()) paused_from_ = world_.now();
  paused_until_ = world_.now() + duration;
  const Time counted_until = std::max(deferred_until_, world_.now());
  deferred_until_ = std::max(counted_until, paused_until_);
  time_paused_ += deferred_until_ - counted_until;
}

void Node::hang_disk(Time duration) {
  world_.trace("n{}: its disk hangs for {} ms", id_, duration / kMillisecond);
  disk_hangs_until_ = world_.now() + duration;
}

void Node::set_disk_low(bool low) {
  if (low != disk_low_) world_.trace("n{}: its disk {}", id_, low ? "is low" : "has room again");
  disk_low_ = low;
  if (stages_ == nullptr) return;
  stages_->state.disk_low.store(low);
  if (simulation_.mutation() == Mutation::kRefuseExpiry) {
    replica::RaftStageOptions options = options_.stage;
    if (low) options.expire_batch_max = 0;
    raft().post(options);
  }
}

// The first retry of a transaction often fails too, the second one rarely.
bool Node::store_step_fails() {
  if (!simulation_.faulty() || !simulation_.hazards().rollbacks) return false;
  if (steps_until_rollback_ > 0) {
    --steps_until_rollback_;
    return false;
  }
  steps_until_rollback_ = world_.random(world_.chance(30) ? 30 : 3000);
  return true;
}

void Node::wake(Kind kind) {
  Turn& turn = turns_[kind];
  // A check requested by the applier runs immediately, because the store in memory keeps no older
  // views.
  if (kind == kSnapshot && turns_[kApply].running && !turn.running) return run_turn(kind);
  if (turn.running) {
    turn.again = true;
    return;
  }
  if (turn.scheduled) return;
  turn.scheduled = true;
  when_awake(world_.random(delays_[kind]), [this, kind] { run_turn(kind); });
}

void Node::run_turn(Kind kind) {
  Turn& turn = turns_[kind];
  // A turn that the applier ran immediately has overtaken the scheduled one. A stage is never
  // entered twice: it would lose the messages it has in hand.
  if (turn.running) {
    turn.again = true;
    return;
  }
  if (disk_hangs() && (kind == kLog || kind == kSnapshot) && !turns_[kApply].running) {
    // The disk may recover sooner than planned.
    const Time left = std::min(disk_hangs_until_ - world_.now(), 50 * kMillisecond);
    return when_awake(left, [this, kind] { run_turn(kind); });
  }
  if (maintains_store_ && kind == kSnapshot && !turns_[kApply].running) {
    return when_awake(kMillisecond, [this, kind] { run_turn(kind); });
  }
  turn.scheduled = false;
  turn.running = true;
  try {
    drain(kind);
  } catch (const PowerCut&) {
    crash_pending_ = true;
  } catch (const ProcessDied& died) {
    if (!may_die_ && !has_old_folder_) world_.violated("n{} died: {}", id_, died.message);
    gone_ |= has_old_folder_;
    world_.trace("n{} dies: {}", id_, died.message);
    crash_pending_ = true;
  }
  turn.running = false;
  if (crash_pending_) {
    if (!busy()) fall();
    return;
  }
  if (std::exchange(turn.again, false)) wake(kind);
}

void Node::drain(Kind kind) {
  if (kind == kRaft && world_.one_in(100)) {
    raft().post(replica::RaftStage::Act{[](raft::Core& core) { core.check_invariants(); }});
  }
  if (simulation_.mutation() == Mutation::kFollowLeadersClock) spoil_time();
  if (simulation_.mutation() == Mutation::kDueWorkAlone && kind == kApply) {
    free_turn();
    do_due_work_alone(store(), clock_.wall_ms());
  }
  stages_->stage(kind).drain();
  if (kind == kLog) stages_->log_reader->drain();
  if (simulation_.mutation() == Mutation::kTrustWrongState && state().leader.load()) {
    stages_->state.rebuild_from.store(0);
  }
  if (kind == kRaft && state().leader.load()) {
    simulation_.judge().leads(id_, raft::Term(state().term.load()));
  }
}

void Node::free_turn() {
  if (stages_ != nullptr) stages_->applier->abort_speculation();
}

bool Node::busy() const {
  for (const Turn& turn : turns_) {
    if (turn.running) return true;
  }
  return maintains_store_;
}

void Node::take_time(Time max) {
  // Nested waits can hold up the outer stage for seconds, which is a fault.
  const Time wanted = world_.random(max);
  world_.let_pass(simulation_.faulty() ? wanted : world_.within_waits(wanted));
  while (paused() && !crash_pending_) world_.let_pass(paused_until_ - world_.now());
  if (crash_pending_) throw PowerCut();
  if (simulation_.faulty() && world_.one_in(400)) throw PowerCut();
}

void Node::on_disk_operation(bool sync) {
  if (operations_left_ > 0 && --operations_left_ == 0) {
    world_.trace("n{} loses its power in the middle of a write", id_);
    throw PowerCut();
  }
  if (sync && stages_ != nullptr) take_time(delays_[kLog]);
}

bool Node::put_old_folder_back() {
  if (!old_folder_ || stages_ == nullptr) return false;
  has_old_folder_ = true;
  trouble_for(kSecond * 3600);
  crash_and_restart(10 * kMillisecond);
  return true;
}

void Node::lose_disk() {
  gone_ = true;
  crash();
}

void Node::crash() {
  if (stages_ == nullptr || crash_pending_) return;
  crash_pending_ = true;
  if (!busy()) fall();
}

void Node::crash_and_restart(Time delay) {
  restart_delay_ = delay;
  crash();
}

// Loses everything that is not durable.
void Node::fall() {
  world_.trace("n{} crashes", id_);
  ++incarnation_;
  disk_.set_hook({});
  stages_.reset();
  promise_.end_run(clock_.monotonic());
  crash_pending_ = false;
  changes_open_ = 0;
  routers_.clear();
  // Either the machine or only the process fails.
  if (world_.chance(60) || simulation_.mutation() == Mutation::kForgetSync) {
    disk_.faults().crash(world_.random());
  } else {
    disk_.faults().restart();
  }
  disk_.faults().set_capacity(UINT64_MAX);
  operations_left_ = 0;
  may_die_ = false;
  simulation_.note_crash();
  if (simulation_.mutation() == Mutation::kForgetProposers) {
    auto forgetful = std::make_shared<command::testing::MemoryStore>(*durable_);
    auto writer = forgetful->new_writer();
    storage::Transaction& transaction = writer->begin();
    for (storage::Proposer proposer : forgetful->applied_state().proposers) {
      proposer.sequence = proposer.incarnation = 0;
      transaction.set_proposer(proposer);
    }
    CHECK(transaction.commit());
    writer.reset();
    durable_ = std::move(forgetful);
  }
  if (has_old_folder_) {
    world_.trace("n{}: its folder is put back as it was in run {}", id_,
                 old_folder_->last_run.number);
    durable_ = old_folder_->store;
    disk_.put_back(old_folder_->log);
    last_incarnation_ = old_folder_->last_run;
  } else if (simulation_.hazards().old_folders && world_.chance(30)) {
    old_folder_ = {durable_, disk_.copy(), last_incarnation_};
  }
  const uint64_t incarnation = incarnation_;
  world_.after(1 + std::exchange(restart_delay_, world_.random(50 * kMillisecond)),
               [this, incarnation] {
                 if (incarnation == incarnation_) start();
               });
}

void Node::checkpoint(std::function<void(Image)> taken) {
  stages_->snapshotter->post_checkpoint([this, taken = std::move(taken)](Status status) {
    if (!status) world_.trace("n{} takes no checkpoint: {}", id_, status.error().message);
    if (taken) taken(status ? durable_ : nullptr);
  });
}

void Node::change(replica::AdminRequest request) {
  ++changes_open_;
  const replica::AdminWords words = encode(request);
  world_.trace("n{} is asked to {} {}", id_, words.at(0), words.at(1));
  auto done = [this, incarnation = incarnation_, answered = false](
                  bool ok, const std::string& text) mutable {
    if (std::exchange(answered, true)) world_.violated("a change was answered twice");
    if (incarnation == incarnation_) --changes_open_;
    world_.trace("n{}: the change ended: {} {}", id_, ok, text);
  };
  raft().post(replica::RaftStage::Change{std::move(request), std::move(done)});
}

// With the mutation, a write counts as done as soon as it is in the local log.
void Node::logged(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::kCommands) return;
  auto identity = command::identity_of(entry.data);
  if (identity && identity->node == id_) simulation_.writes().believe_done(entry.data);
}

void Node::send(NodeId to, peer::Message message) {
  if (being_rebuilt()) check_proposes_nothing(message);
  simulation_.network().send(*this, to, std::move(message));
  // The thread may lose the processor anywhere, but rarely for long.
  if (!simulation_.faulty() || !turns_[kRaft].running) return;
  if (world_.one_in(200)) take_time(kMillisecond);
  if (world_.one_in(3000)) take_time(200 * kMillisecond);
}

// A node that lags behind membership changes may not know its leader.
void Node::heard_from(NodeId from, const peer::Message& message) {
  const auto* envelope = std::get_if<raft::Envelope>(&message);
  const bool from_leader =
      envelope != nullptr && std::holds_alternative<raft::AppendRequest>(envelope->message);
  if (from_leader && simulation_.mutation() == Mutation::kCountFromArrival) {
    stages_->state.up_to_date_ns.store(clock_.monotonic().count());
  }
  simulation_.machines().heard_from(id_, from);
}

void Node::members_changed(const std::vector<raft::Member>& members) {
  members_ = std::make_shared<const std::vector<raft::Member>>(members);
  simulation_.machines().members_changed(id_, members);
  world_.trace("n{} has links to {} members", id_, members.size());
}

void Node::send_snapshot(const raft::Member& peer, raft::Index at_least) {
  simulation_.network().send_snapshot(*this, peer.id, at_least);
}

void Node::removed() {
  world_.trace("n{} was removed", id_);
  gone_ = true;
  // Wait until the current event has ended.
  world_.after(1, [this] { crash(); });
}

}  // namespace kvorum::sim
