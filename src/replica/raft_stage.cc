#include "replica/raft_stage.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/logger.h"
#include "command/batch.h"
#include "raft/configuration.h"
#include "replica/applier.h"
#include "replica/log_writer.h"
#include "replica/members/feature_levels.h"
#include "state/history_recorder.h"

namespace kvorum::replica {

namespace {

// After a pause, a machine must not be busy with the ticks that it missed. These are enough for
// every timeout.
constexpr uint64_t kTicksAtOnceMax = 10'000;

// How long to wait for the leader's answer to a question.
constexpr std::chrono::milliseconds kQuestionTimeout{500};

}  // namespace

RaftStage::RaftStage(raft::Core core, Incarnation incarnation, RaftStageOptions options,
                     const Clock& clock, NodeState& state, ClientGateway& clients,
                     PeerGateway& peers, Waker& waker)
    : core_(std::move(core)),
      options_(options),
      clock_(clock),
      state_(state),
      clients_(clients),
      peers_(peers),
      // Client loops limit what they have in flight, and the core refuses proposals beyond a limit.
      mailbox_(kUnboundedMailbox, waker),
      started_(clock.monotonic() - Monotonic(options.tick)),
      incarnations_(core_.status().id, incarnation),
      pending_batches_(core_.status().id, incarnation.number),
      time_(core_, clock, state.cluster_time,
            [this](raft::NodeId to, std::vector<std::string> note) {
              peers_.send(to, peer::Request{0, std::move(note)});
            }),
      administration_(
          core_,
          [this](raft::NodeId leader, peer::Request request) {
            peers_.send(leader, std::move(request));
          },
          [this](raft::NodeId member, std::string how) { accuse(member, std::move(how)); }),
      disk_handover_(core_, state_,
                     [this](raft::NodeId leader, peer::Request note) {
                       peers_.send(leader, std::move(note));
                     }),
      committed_members_(core_.configuration().members),
      member_(raft::find_member(core_.configuration().members, pending_batches_.node()) != nullptr),
      member_since_(core_.configuration_index()) {
  set_options();
  note_configuration();
  if (incarnation.previous != 0 && core_.configuration().members.size() > 1)
    pending_batches_.announce();
}

void RaftStage::attach(LogWriter& log_writer, Applier& applier) {
  log_writer_ = &log_writer;
  applier_ = &applier;
}

bool RaftStage::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  advance_time();
  for (Message& message : inbox_) {
    std::visit([this](auto& content) { handle(content); }, message);
  }
  inbox_.clear();
  follow_leader();
  begin_to_lead();
  propose_held();
  send_pending_batches();
  administration_.advance(ticks_, time_.now());
  while (core_.has_ready()) {
    raft::Ready ready = core_.take_ready();
    note_configuration();
    // This comes first, because a follower that learns of the commit may answer its clients
    // immediately.
    publish();
    perform(std::move(ready));
  }
  // The last entry may have removed a member, which then has to be told. If this node is now alone,
  // there is no later heartbeat that would take care of it.
  if (links_stale_) note_configuration();
  publish();
  return true;
}

uint64_t RaftStage::ticks_of(std::chrono::milliseconds time) const {
  return static_cast<uint64_t>(time / options_.tick);
}

// What was sent to a former leader may be lost.
void RaftStage::follow_leader() {
  if (core_.leader() == known_leader_ && core_.term() == known_term_) return;
  known_leader_ = core_.leader();
  known_term_ = core_.term();
  time_.leader_changed();
  pending_batches_.lost();
  order_.begin_term(core_.term());
  hold_batches_until_tick_ = 0;
  // A leader that is being rebuilt hands over immediately, because all clients' writes wait for
  // that.
  next_rebuild_step_tick_ = 0;
  if (core_.role() != raft::Role::kLeader) upkeep_in_flight_.reset();
  freshness_.reset();
}

// The limits of the event history are decided before the first write of the term.
void RaftStage::begin_to_lead() {
  if (led_term_ == core_.term() || !core_.leader_ready() || !order_.known() || !time_.known()) {
    return;
  }
  led_term_ = core_.term();
  propose_upkeep();
}

void RaftStage::handle(RaftStageOptions& message) {
  options_ = message;
  set_options();
}

void RaftStage::set_options() {
  administration_.hold_feature_level(options_.hold_feature_level);
  administration_.promote_learners(options_.promotes_learners);
  administration_.set_check_interval(ticks_of(options_.check_interval));
}

void RaftStage::handle(Read& message) {
  ask_read_point(message.loop, message.context, message.lease);
}

void RaftStage::ask_read_point(std::optional<uint32_t> loop, uint64_t context, bool lease) {
  const uint64_t core_context = ++last_read_context_;
  pending_reads_.push_back({core_context, loop, context, clock_.monotonic()});
  core_.read_index(core_context, lease);
}

void RaftStage::handle(Persisted& message) {
  core_.persisted(message.token);
}

void RaftStage::handle(Applied& message) {
  core_.applied(message.last.index);
  // A node that is being rebuilt executes nothing, so it knows neither proposers nor a history.
  if (state_.rebuild_from.load(std::memory_order_relaxed) != 0) return;
  history_ = message.history;
  executed(message.last, std::move(message.proposers));
}

void RaftStage::handle(Linked& message) {
  if (message.peer == core_.leader()) pending_batches_.lost();
  administration_.linked(message.peer);
  introduce(message.peer);
}

void RaftStage::handle(Change& message) {
  const auto patience = is_question(message.request) ? kQuestionTimeout : options_.change_timeout;
  administration_.begin(std::move(message.request), true, ticks_ + ticks_of(patience),
                        std::move(message.done));
}

void RaftStage::handle(SnapshotSent& message) {
  core_.snapshot_sent(message.peer, message.last, message.delivered);
}

void RaftStage::handle(Install& message) {
  if (!core_.begin_restore(message.snapshot.meta.last)) {
    if (rebuild(message)) return;
    // Either the answer to an earlier snapshot was lost, or the leader could not know how far this
    // log reaches. The log continues after the snapshot, so report success: after a refusal, the
    // leader would send snapshots forever.
    if (core_.reaches(message.snapshot.meta.last)) return message.done(ok());
    return message.done(
        fail("the snapshot holds nothing that this node lacks, or another one is "
             "being installed"));
  }
  applier_->post_install(std::move(message.snapshot), std::move(message.done));
}

void RaftStage::handle(Installed& message) {
  const raft::EntryId last = message.snapshot.last;
  core_.restore(std::move(message.snapshot));
  executed(last, std::move(message.proposers));
  if (message.done) message.done(ok());
  if (has_wrong_state()) peers_.rebuilt();
}

void RaftStage::handle(NotInstalled& message) {
  core_.cancel_restore();
  if (message.done) message.done(fail("{}", message.why));
}

void RaftStage::handle(Checked& message) {
  if (core_.role() == raft::Role::kLeader) {
    return administration_.checked_here(message.index, message.hash, std::move(message.next));
  }
  peers_.send(core_.leader(), peer::Request{0, check_report(message.index, message.hash)});
}

void RaftStage::handle(FromPeer& message) {
  std::visit([&](auto& content) { from_peer(message.from, content); }, message.message);
}

// Every entry in the log must be executable, now and after every start.
bool RaftStage::can_execute(raft::NodeId from, const raft::Envelope& envelope) {
  const auto* append = std::get_if<raft::AppendRequest>(&envelope.message);
  if (append == nullptr) return true;
  const auto fits = [this](const raft::EntryPtr& entry) {
    return entry->kind != raft::EntryKind::kCommands || applier_->can_execute(entry->data);
  };
  if (std::ranges::all_of(append->entries, fits)) return true;
  if (!std::exchange(told_of_entries_, true)) {
    log_error(
        "node {} sends entries that this version of kvorum can't execute, so they are not taken: "
        "start the version that the other members run",
        from);
  }
  return false;
}

void RaftStage::from_peer(raft::NodeId from, raft::Envelope& envelope) {
  if (!can_execute(from, envelope)) return;
  refuse_forgotten_runs(envelope);
  take_time(envelope);
  core_.step(std::move(envelope));
}

void RaftStage::from_peer(raft::NodeId, peer::PublishedMessage& message) {
  clients_.published(std::move(message.channel), std::move(message.message), message.shard);
}

void RaftStage::from_peer(raft::NodeId from, peer::Request& request) {
  const uint64_t id = request.id;
  if (id == 0) return heard_note(from, request.words);
  if (request.words.empty()) return;
  administration_.begin(decode_admin_request(request.words), false,
                        ticks_ + ticks_of(options_.change_timeout),
                        [this, from, id](bool ok, std::string text) {
                          peers_.send(from, peer::Answer{id, ok, std::move(text)});
                        });
}

// Handles one-way notes. Notes from later versions are ignored.
void RaftStage::heard_note(raft::NodeId from, const std::vector<std::string>& note) {
  if (is_incarnation_note(note)) return heard_of_run(note);
  if (time_.heard(from, note)) return;
  if (disk_handover_.heard(from, note, clock_.monotonic())) return;
  hear_of_divergence(from, note);
  administration_.reported(from, note);
}

void RaftStage::from_peer(raft::NodeId, peer::Answer& answer) {
  administration_.answered(answer);
}

// Finds out how current this node is, for MAXSTALE. Only the answer to a question of this node
// proves the maximum age of its state: a message from the leader may have been delayed for any
// length of time.
void RaftStage::look_after_freshness() {
  const bool lease = state_.lease_until_ns.load(std::memory_order_relaxed) != 0;
  if (lease || freshness_ || core_.leader() == raft::kNoNode) return;
  if (ticks_ - freshness_asked_tick_ < ticks_of(options_.freshness_interval)) return;
  freshness_asked_tick_ = ticks_;
  ask_read_point(std::nullopt, 0, true);
}

void RaftStage::handle(Checkpointed& message) {
  core_.checkpointed(std::move(message.snapshot));
}

// Every tick that is due is processed before later events. The lease relies on that.
void RaftStage::advance_time() {
  auto now = static_cast<uint64_t>((clock_.monotonic() - started_) / options_.tick);
  if (now > ticks_ + kTicksAtOnceMax) ticks_ = now - kTicksAtOnceMax;
  for (; ticks_ < now; ++ticks_) core_.tick();
}

void RaftStage::handle(Tick&) {
  time_.advance();
  look_after_freshness();
  propose_upkeep();
  disk_handover_.advance(clock_.monotonic());
  administration_.measured_disk({state_.disk_used_bytes.load(), state_.disk_free_bytes.load()},
                                ticks_);
  look_after_pending_batches();
  look_after_divergence();
  if (state_.log_blocked.load(std::memory_order_relaxed)) log_writer_->post_retry();
}

void RaftStage::handle(Inspect& message) {
  message.look(core_.status());
}

void RaftStage::handle(Act& message) {
  message.act(core_);
}

void RaftStage::perform(raft::Ready ready) {
  if (ready.persist) log_writer_->post_persist(std::move(*ready.persist));
  for (raft::Envelope& envelope : ready.messages) {
    const raft::NodeId to = envelope.to;
    add_time(envelope);
    peers_.send(to, std::move(envelope));
  }
  for (raft::NodeId peer : ready.snapshot_peers) send_snapshot(peer);
  for (const raft::ReadGrant& grant : ready.reads) answer_read(grant.context, true, grant.index);
  for (uint64_t context : ready.lost_reads) answer_read(context, false, raft::Index());
  if (!ready.committed.empty()) apply(std::move(ready.committed));
}

void RaftStage::send_snapshot(raft::NodeId peer) {
  const raft::Member* member = raft::find_member(core_.configuration().members, peer);
  if (member == nullptr || has_wrong_state()) return core_.snapshot_sent(peer, {}, false);
  peers_.send_snapshot(*member, core_.first_index().prev());
}

void RaftStage::apply(std::vector<raft::EntryPtr> entries) {
  std::vector<CommittedEntry> committed;
  committed.reserve(entries.size());
  for (raft::EntryPtr& entry : entries) {
    if (upkeep_in_flight_ && upkeep_in_flight_->index <= entry->id.index) {
      upkeep_in_flight_.reset();
    }
    administration_.committed(entry->id);
    if (entry->kind == raft::EntryKind::kConfiguration) note_membership(*entry);
    std::optional<BatchOrigin> origin = origin_of(*entry);
    committed.push_back({std::move(entry), std::move(origin)});
  }
  applier_->post_apply(std::move(committed));
}

void RaftStage::note_membership(const raft::Entry& entry) {
  raft::Configuration configuration;
  if (!raft::decode(entry.data, configuration)) return;
  committed_members_ = configuration.members;
  links_stale_ = true;
  // This entry is being replayed: the log had a newer configuration when this node started.
  if (entry.id.index < member_since_) return;
  const bool member = raft::find_member(configuration.members, pending_batches_.node()) != nullptr;
  if (std::exchange(member_, member) && !member) peers_.removed();
}

// Links exist to the members of the newest configuration. Members that it removes stay linked until
// it is committed, because a leader that removes itself must learn of the commit.
void RaftStage::note_configuration() {
  const raft::Configuration& newest = core_.configuration();
  if (known_configuration_ == newest && !links_stale_) return;
  if (Status s = check_feature_level(newest.level, "this node's cluster"); !s) {
    die(s.error().message);
  }
  known_configuration_ = newest;
  links_stale_ = false;
  if (!newest.members.empty()) peers_.level_is(newest.level);
  const bool alone = newest.members.size() <= 1;
  state_.has_peers.store(!alone, std::memory_order_relaxed);
  state_.replicas_of_acknowledged.store(newest.voters.size() / 2, std::memory_order_relaxed);
  std::vector<raft::Member> linked = newest.members;
  for (const raft::Member& member : committed_members_) {
    if (raft::find_member(newest.members, member.id) == nullptr) linked.push_back(member);
  }
  peers_.members_changed(linked);
}

void RaftStage::answer_read(uint64_t core_context, bool granted, raft::Index index) {
  auto found = std::find_if(
      pending_reads_.begin(), pending_reads_.end(),
      [core_context](const PendingRead& read) { return read.core_context == core_context; });
  if (found == pending_reads_.end()) return;
  const PendingRead read = *found;
  pending_reads_.erase(found);
  if (granted && !freshness_) freshness_ = {index, read.asked};
  if (read.loop) clients_.read_granted(*read.loop, read.context, granted, index);
}

void RaftStage::publish() {
  // The first entry of this term also commits the entries that earlier leaders acknowledged. A read
  // under the lease must see them applied.
  if (!core_.leader_ready()) {
    ready_at_ = {};
  } else if (ready_at_ == raft::Index()) {
    ready_at_ = core_.commit_index();
  }
  const bool caught_up =
      core_.leader_ready() && time_.known() && state_.applied_index.load() >= ready_at_.value();
  // Each tick stands for the moment at which it was due. The lease is counted in ticks from the
  // sending of a round, so it never lasts longer than it would on the clock itself.
  Monotonic lease_until{0};
  if (uint32_t left = core_.lease_ticks_left(); left > 0 && caught_up) {
    lease_until = started_ + (ticks_ + left) * Monotonic(options_.tick);
  }
  // This thread may have been paused since the lease was checked.
  const Monotonic now = clock_.monotonic();
  if (now < lease_until && state_.applied_index.load() >= core_.commit_index().value()) {
    state_.up_to_date_ns.store(now.count(), std::memory_order_relaxed);
  } else if (freshness_ && state_.applied_index.load() >= freshness_->index.value()) {
    state_.up_to_date_ns.store(freshness_->asked.count(), std::memory_order_relaxed);
    freshness_.reset();
  }
  // Stored before the lease, so that a thread that sees the lease also sees what was committed.
  state_.commit_index.store(core_.commit_index().value());
  state_.lease_until_ns.store(lease_until.count());
  state_.leader_id.store(core_.leader().value(), std::memory_order_relaxed);
  const bool leads = core_.role() == raft::Role::kLeader;
  state_.leader.store(leads, std::memory_order_relaxed);
  state_.leads_pending_batches.store(leads && !pending_batches_.empty(), std::memory_order_relaxed);
  state_.term.store(core_.term().value(), std::memory_order_relaxed);
  state_.level_held_back_by.store(administration_.level_held_back_by().value(),
                                  std::memory_order_relaxed);
}

}  // namespace kvorum::replica
