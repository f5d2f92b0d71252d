#include "replica/raft_stage.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "raft/configuration.h"
#include "replica/applier.h"
#include "replica/log_reader.h"
#include "replica/log_writer.h"

namespace kvorum::replica {

RaftStage::RaftStage(raft::Core core, const Incarnation& incarnation, RaftStageOptions options,
                     const Clock& clock, NodeState& state, ClientGateway& clients,
                     PeerGateway& peers, Waker& waker)
    : core_(std::move(core)),
      options_(std::move(options)),
      clock_(clock),
      state_(state),
      peers_(peers),
      // Client loops limit what they have in flight, and the core refuses proposals beyond a limit.
      mailbox_(kUnboundedMailbox, waker),
      ticks_(options_, clock.monotonic()),
      context_{core_, options_, ticks_, clock, state, clients, peers},
      large_(context_),
      time_(core_, clock, state.cluster_time,
            [this](raft::NodeId to, Note note) { peers_.tell(to, std::move(note)); }),
      divergence_(context_),
      administration_(
          core_,
          [this](raft::NodeId leader, peer::Request request) {
            peers_.send(leader, std::move(request));
          },
          [this](raft::NodeId member, std::string how) {
            divergence_.accuse(member, std::move(how));
          }),
      disk_handover_(context_),
      lack_of_room_(context_, disk_handover_, divergence_),
      links_(core_, state, peers),
      incarnations_(core_, incarnation, peers),
      writes_(context_, incarnation.number, large_, time_),
      grace_(context_, time_, writes_.order()),
      space_(context_),
      users_(context_),
      tail_(context_),
      maintenance_(context_, time_, writes_.order(), space_),
      polls_(context_, incarnation.number),
      reads_(context_, time_, polls_),
      status_(context_, time_, writes_, reads_, administration_),
      store_checks_(context_, incarnation.number) {
  set_options();
  links_.update();
  if (incarnation.previous != 0 && core_.configuration().members.size() > 1) {
    writes_.announce_incarnation();
  }
}

void RaftStage::attach(LogWriter& log_writer, Applier& applier) {
  log_writer_ = &log_writer;
  applier_ = &applier;
}

void RaftStage::post(Message message) {
  if (auto* batch = std::get_if<Propose>(&message)) {
    if (batch->data.size() >= kLargeEntryBytes) {
      batch->spare.reserve(batch->data.size() + command::kIdentityBytes);
      batch->spare.append(batch->data);
    }
  } else if (auto* arrived = std::get_if<FromPeer>(&message)) {
    arrived->executable = can_execute(arrived->message);
  }
  mailbox_.post(std::move(message));
}

bool RaftStage::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  // Every tick that is due is processed before later events. The lease relies on that.
  ticks_.advance(core_, clock_.monotonic());
  judge_patience();
  for (Message& message : inbox_) {
    grace_.advance();
    std::visit([this](auto& content) { handle(content); }, message);
  }
  inbox_.clear();
  grace_.advance();
  follow_leader();
  maintenance_.begin_to_lead();
  send_writes();
  users_.advance();
  const raft::Index applied(state_.applied_index.load());  // first, because it is published last
  administration_.know_users(state_.users.applied_version.load(),
                             writes_.has_applied_users(applied));
  administration_.advance(ticks_.now(), time_.now());
  events_.look();
  while (core_.has_ready()) {
    raft::Ready ready = core_.take_ready();
    links_.update();
    // This comes first, because a follower that learns of the commit may answer its clients
    // immediately.
    status_.publish();
    perform(std::move(ready));
  }
  // The last entry may have removed a member, which then has to be told. If this node is now alone,
  // there is no later heartbeat that would take care of it.
  if (links_.stale()) links_.update();
  lost_entries_.send_reports();
  polls_.advance();
  status_.publish();
  return true;
}

void RaftStage::send_writes() {
  const std::optional<Monotonic> until = writes_.send();
  if (std::exchange(alarm_, until) != until) set_alarm_(until);
}

void RaftStage::judge_patience() {
  constexpr std::chrono::seconds kPatientAfter{1};
  if (state_.has_active_clients.exchange(false, std::memory_order_relaxed)) {
    patient_from_tick_ = ticks_.after(kPatientAfter);
  }
  core_.set_patient(ticks_.now() >= patient_from_tick_ && !writes_.has_pending() &&
                    !state_.interest.any());
}

void RaftStage::follow_leader() {
  if (core_.leader() == known_leader_ && core_.term() == known_term_) return;
  known_leader_ = core_.leader();
  known_term_ = core_.term();
  if (known_leader_ != raft::kNoNode && core_.role() != raft::Role::kLeader) {
    lost_entries_.report_to(known_leader_);
  }
  time_.leader_changed();
  grace_.advance();
  writes_.leader_changed();
  divergence_.leader_changed();
  maintenance_.leader_changed();
  space_.leader_changed();
  reads_.leader_changed();
}

void RaftStage::handle(RaftStageOptions& message) {
  options_ = message;
  set_options();
}

void RaftStage::set_options() {
  administration_.hold_feature_level(options_.hold_feature_level);
  administration_.set_check_interval(ticks_.of(options_.check_interval));
}

void RaftStage::handle(Propose& message) {
  // Nothing may be acknowledged, because the log of such a node is not stored.
  if (state_.read_only.load()) return writes_.refuse(message.origin, kDamagedReadOnly);
  writes_.add(std::move(message.origin), std::move(message.data), std::move(message.spare));
}

void RaftStage::handle(Withdraw& message) {
  writes_.withdraw(std::move(message));
}

void RaftStage::handle(Read& message) {
  reads_.ask(message.loop, message.context, message.lease);
}

void RaftStage::handle(LoggedIn&) {
  if (core_.leader() != raft::kNoNode) reads_.ask(std::nullopt, 0, true);
}

void RaftStage::handle(Persisted& message) {
  if (message.sync && set_alarm_) {
    sync_ns_.store(average_sync(sync_time(), *message.sync).count(), std::memory_order_relaxed);
    writes_.set_sync(sync_time());
  }
  large_.persisted(message.token);
  core_.persisted(message.token);
}

void RaftStage::handle(Applied& message) {
  core_.applied(message.last.index);
  // A node that is being rebuilt executes nothing, so it knows neither proposers nor a history.
  if (state_.rebuild_from.load(std::memory_order_relaxed) != 0) return;
  maintenance_.applied(message.history);
  executed(message.last, std::move(message.proposers));
}

void RaftStage::executed(raft::EntryId last, std::vector<storage::Proposer> proposers) {
  incarnations_.check_executed(proposers);
  writes_.executed(last, std::move(proposers));
}

void RaftStage::handle(Linked& message) {
  writes_.linked(message.peer);
  reads_.linked(message.peer);
  administration_.linked(message.peer);
  incarnations_.introduce(message.peer);
  lost_entries_.report_to(message.peer);
  users_.linked(message.peer);
}

void RaftStage::handle(Change& message) {
  const auto patience =
      is_question(message.request) ? options_.question_timeout : options_.change_timeout;
  if (std::holds_alternative<CompareStates>(message.request)) {
    auto compare = [this, patience, message](bool intact, std::string why) {
      const AdminDone& done = message.done;
      if (!intact) return done(false, std::move(why));
      administration_.begin(CompareStates{}, true, ticks_.after(patience), done,
                            message.users_version);
    };
    return store_checks_.begin(std::move(compare));
  }
  administration_.begin(std::move(message.request), true, ticks_.after(patience),
                        std::move(message.done), message.users_version);
}

void RaftStage::handle(SnapshotSent& message) {
  core_.snapshot_sent(message.peer, message.last, message.delivered);
  if (message.damaged) state_.scrub.request();
}

void RaftStage::handle(EntriesRead& message) {
  core_.log_read(message.peer, message.after, std::move(message.entries));
}

void RaftStage::handle(Install& message) {
  if (!core_.begin_restore(message.snapshot.meta.last)) {
    if (divergence_.rebuild(message.snapshot, message.done, *applier_)) return;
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
  lost_entries_.recall(std::move(message.terms));
  executed(last, std::move(message.proposers));
  if (message.done) message.done(ok());
  if (divergence_.has_wrong_state()) peers_.rebuilt();
}

void RaftStage::handle(NotInstalled& message) {
  core_.cancel_restore();
  if (message.done) message.done(fail("{}", message.why));
}

void RaftStage::handle(Checked& message) {
  const auto hash = message.is_busy ? std::nullopt : std::optional(message.hash);
  administration_.checked_here(message.index, hash, std::move(message.next));
}

void RaftStage::handle(Receiving&) {
  large_.receiving();
}

void RaftStage::handle(FromPeer& message) {
  if (message.executable) {
    return std::visit([&](auto& content) { from_peer(message.from, content); }, message.message);
  }
  if (std::holds_alternative<raft::Envelope>(message.message) &&
      !std::exchange(told_of_entries_, true)) {
    log_error(
        "node {} sends entries that this version of kvorum can't execute, so they are not taken: "
        "start the version that the other members run",
        message.from);
  }
}

// Every entry in the log must be executable, now and after every start.
bool RaftStage::can_execute(const peer::Message& message) const {
  if (const auto* batch = std::get_if<peer::ForwardedBatch>(&message)) {
    return applier_->can_execute(batch->data);
  }
  const auto* envelope = std::get_if<raft::Envelope>(&message);
  if (envelope == nullptr) return true;
  const auto* append = std::get_if<raft::AppendRequest>(&envelope->message);
  const auto fits = [this](const raft::EntryPtr& entry) {
    return entry->kind != raft::EntryKind::kCommands || applier_->can_execute(entry->data);
  };
  return append == nullptr || std::ranges::all_of(append->entries, fits);
}

void RaftStage::from_peer(raft::NodeId, raft::Envelope& envelope) {
  incarnations_.check_message(envelope);
  reads_.take_time(envelope);
  core_.step(std::move(envelope));
}

void RaftStage::from_peer(raft::NodeId from, peer::ForwardedBatch& batch) {
  writes_.forwarded(from, batch);
}

void RaftStage::from_peer(raft::NodeId from, peer::BatchRefused& refused) {
  writes_.refused_by(from, refused);
}

void RaftStage::from_peer(raft::NodeId from, peer::Request& request) {
  const uint64_t id = request.id;
  if (id == 0) return heard_note(from, request.words);
  if (request.words.empty()) return;
  const std::optional<uint64_t> users_version = take_users_version(request.words);
  const auto answer = [this, from, id](bool ok, std::string text) {
    peers_.send(from, peer::Answer{id, ok, std::move(text)});
  };
  administration_.begin(decode_admin_request(request.words), false,
                        ticks_.after(options_.change_timeout), answer, users_version);
}

// Each part reads its own notes.
void RaftStage::heard_note(raft::NodeId from, const Note& note) {
  if (is_incarnation_note(note)) incarnations_.check_note(note);
  time_.heard(from, note);
  large_.heard(from, note);
  polls_.heard(from, note);
  disk_handover_.heard(from, note, clock_.monotonic());
  store_checks_.heard(from, note);
  lack_of_room_.heard(from, note);
  lost_entries_.heard(from, note);
  space_.heard(from, note);
  users_.heard(note);
  tail_.heard(note);
  divergence_.heard(from, note);
  administration_.reported(from, note);
}

void RaftStage::from_peer(raft::NodeId, peer::Answer& answer) {
  administration_.answered(answer);
}

void RaftStage::handle(Checkpointed& message) {
  core_.checkpointed(std::move(message.snapshot));
}

void RaftStage::handle(Tick&) {
  large_.tick();
  time_.advance();
  grace_.advance();
  reads_.tick();
  space_.tick();
  maintenance_.propose();
  disk_handover_.advance(clock_.monotonic());
  state_.additions_stop.store(disk_handover_.additions_stop(), std::memory_order_relaxed);
  administration_.know_vitals(
      {state_.disk_used_bytes.load(), state_.disk_free_bytes.load(), {state_.symptoms.load()}},
      ticks_.now());
  writes_.tick();
  applier_->tick();
  tail_.tick();
  store_checks_.tick();
  divergence_.tick();
  lack_of_room_.tick();
  lost_entries_.tick();
  state_.nobody_rebuilds.store(divergence_.waits_in_vain(), std::memory_order_relaxed);
  if (state_.log_blocked.load(std::memory_order_relaxed)) log_writer_->post_retry();
}

void RaftStage::handle(Inspect& message) {
  message.look(core_.status());
}

void RaftStage::handle(Act& message) {
  message.act(core_);
}

void RaftStage::perform(raft::Ready ready) {
  if (ready.persist) {
    large_.logging(*ready.persist);
    const std::vector<raft::EntryPtr>& entries = ready.persist->entries;
    std::optional<CommittedEntry> speculation;
    if (core_.role() == raft::Role::kLeader && !entries.empty() &&
        entries.front()->id.index == core_.commit_index().next()) {
      speculation = writes_.for_speculation(entries.front());
    }
    log_writer_->post_persist(std::move(*ready.persist));
    if (speculation) applier_->post_proposed(*std::move(speculation));
  }
  for (raft::Envelope& envelope : ready.messages) {
    const raft::NodeId to = envelope.to;
    reads_.add_time(envelope);
    peers_.send(to, std::move(envelope));
  }
  for (raft::NodeId peer : ready.snapshot_peers) send_snapshot(peer);
  for (const raft::LogRead& read : ready.log_reads) {
    log_reader_ != nullptr ? log_reader_->post(read)
                           : core_.log_read(read.peer, {{}, read.after}, {});
  }
  for (const raft::ReadGrant& grant : ready.reads) reads_.answer(grant.context, true, grant.index);
  for (uint64_t context : ready.lost_reads) reads_.answer(context, false, raft::Index());
  if (!ready.committed.empty()) apply(std::move(ready.committed));
}

void RaftStage::send_snapshot(raft::NodeId peer) {
  const raft::Member* member = raft::find_member(core_.configuration().members, peer);
  if (member == nullptr || divergence_.has_wrong_state()) return core_.snapshot_impossible(peer);
  if (!lost_entries_.may_replace_state_of(peer)) return core_.snapshot_sent(peer, {}, false);
  peers_.send_snapshot(*member, core_.first_index().prev());
}

void RaftStage::apply(std::vector<raft::EntryPtr> entries) {
  std::vector<CommittedEntry> committed;
  committed.reserve(entries.size());
  for (raft::EntryPtr& entry : entries) {
    // The others will not ask a former member what it has shown (ReadPolls, NodeState::alone).
    if (links_.removed()) break;
    lost_entries_.committed(*entry);
    maintenance_.committed(entry->id.index);
    administration_.committed(entry->id);
    if (entry->kind == raft::EntryKind::kConfiguration) {
      events_.committed(*entry);
      links_.committed(*entry);
    }
    std::optional<BatchOrigin> origin = writes_.origin_of(*entry);
    committed.push_back({std::move(entry), std::move(origin)});
  }
  if (!committed.empty()) applier_->post_apply(std::move(committed));
}

}  // namespace kvorum::replica
