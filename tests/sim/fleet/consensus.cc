#include "tests/sim/fleet/consensus.h"

#include "raft/configuration.h"
#include "replica/members/first_write.h"
#include "tests/sim/fleet/fleet.h"
#include "tests/sim/fleet/process.h"

namespace kvorum::sim::fleet {

namespace {

constexpr uint64_t kChangeTicks = 100;

raft::Core recovered_core(const Folder& folder, World& world) {
  raft::CoreOptions options;
  options.id = folder.node();
  options.random_seed = world.random();
  options.tick_ms = kTick / kMillisecond;
  options.heartbeat_interval_ticks = 3;
  options.tail_bytes_max = 2000;
  if (const auto& takeover = folder.identity->lineage.takeover) {
    options.cluster_begins_at = takeover->begins_at;
  }
  return {options, {folder.hard_state, folder.applied, folder.log}};
}

}  // namespace

Consensus::Consensus(Fleet& fleet, Machine& machine, Process& process)
    : fleet_(fleet),
      machine_(machine),
      process_(process),
      core_(recovered_core(machine.folder, fleet.world)),
      administration_(
          core_, [this](raft::NodeId to, peer::Request request) { send(to, std::move(request)); },
          {}) {
  links_.update();
}

bool Consensus::hears_leader() const {
  return core_.role() == raft::Role::kLeader ||
         (core_.leader() != raft::kNoNode && fleet_.world.now() < leader_heard_ + 2 * kSecond);
}

bool Consensus::refuses(raft::NodeId node) const {
  return core_.lease_ticks_left() > 0 && raft::find_member(members_, node) == nullptr;
}

void Consensus::tick() {
  ++ticks_;
  core_.tick();
  advance();
}

void Consensus::change(replica::AdminRequest request, replica::AdminDone done, bool forward) {
  administration_.begin(std::move(request), forward, ticks_ + kChangeTicks, std::move(done));
}

void Consensus::write(uint64_t number) {
  if (core_.role() != raft::Role::kLeader) return;
  if (number != kMaintenance && fleet_.bug != Bug::kUnmarkedWrites) {
    if (!replica::admit_client_write(core_, machine_.wall_ms())) return;
    fleet_.referee.admitted_write(machine_);
  }
  if (core_.propose(std::to_string(number), machine_.wall_ms())) advance();
}

void Consensus::advance() {
  administration_.advance(ticks_, machine_.wall_ms());
  while (core_.has_ready()) {
    raft::Ready ready = core_.take_ready();
    links_.update();
    if (ready.persist) {
      machine_.folder.hard_state = ready.persist->hard_state.value_or(machine_.folder.hard_state);
      machine_.folder.append(ready.persist->entries);
      core_.persisted(ready.persist->token);
    }
    for (const raft::Envelope& envelope : ready.messages) send(envelope.to, envelope);
    for (const raft::LogRead& read : ready.log_reads)
      core_.log_read(read.peer, {{}, read.after}, {});
    if (!ready.committed.empty()) apply(ready.committed);
    for (const raft::NodeId peer : ready.snapshot_peers) send_snapshot({peer, "", ""}, {});
  }
  links_.update();
}

void Consensus::apply(const std::vector<raft::EntryPtr>& entries) {
  for (const raft::EntryPtr& entry : entries) {
    administration_.committed(entry->id);
    if (entry->kind == raft::EntryKind::kConfiguration) links_.committed(*entry);
    machine_.folder.apply(*entry);
    const bool own = core_.role() == raft::Role::kLeader && entry->id.term == core_.term();
    fleet_.referee.applied(machine_, *entry, own);
  }
  core_.applied(entries.back()->id.index);
  core_.checkpointed(machine_.folder.applied);
}

void Consensus::send(raft::NodeId to, peer::Message message) {
  Machine* peer = process_.linked_machine(to);
  if (peer == nullptr) return;
  peer->later(fleet_.delay(machine_, *peer),
              [peer, from = machine_.folder.node(), message = std::move(message)]() mutable {
                peer->process()->consensus()->receive(from, std::move(message));
              });
}

void Consensus::receive(raft::NodeId from, peer::Message message) {
  if (raft::find_member(members_, from) == nullptr) process_.core().heard_from_stranger(from);
  if (auto* envelope = std::get_if<raft::Envelope>(&message)) {
    core_.step(std::move(*envelope));
    if (from == core_.leader()) leader_heard_ = fleet_.world.now();
  } else if (const auto* answer = std::get_if<peer::Answer>(&message)) {
    administration_.answered(*answer);
  } else if (const auto& request = std::get<peer::Request>(message); request.id == 0) {
    administration_.reported(from, request.words);
  } else {
    const auto done = [this, from, id = request.id](bool ok, std::string text) {
      send(from, peer::Answer{id, ok, std::move(text)});
    };
    change(replica::decode_admin_request(request.words), done, false);
  }
  advance();
}

void Consensus::send_snapshot(const raft::Member& peer, raft::Index) {
  const Time takes = fleet_.world.random(fleet_.mishap(20) ? 5 * kSecond : 300 * kMillisecond);
  machine_.later(takes, [this, to = peer.id, snapshot = machine_.folder.applied,
                         writes = machine_.folder.writes] {
    const Machine* receiver = process_.linked_machine(to);
    const raft::Configuration& members = snapshot.configuration;
    const bool is_doomed = fleet_.loses_founder && !members.learners.empty() &&
                           !members.lineage.empty() && !core_.leader_ready();
    const bool installed = receiver != nullptr && !(is_doomed && raft::is_voter(members, to)) &&
                           receiver->process()->consensus()->install(snapshot, writes);
    if (is_doomed && installed) {
      fleet_.loses_founder = false;
      machine_.later(0, [&machine = machine_] { machine.wipe(); });
    }
    if (!installed) process_.core().snapshot_failed(to);
    core_.snapshot_sent(to, snapshot.last, installed);
  });
}

bool Consensus::install(const raft::SnapshotMeta& snapshot, const Writes& writes) {
  if (!core_.begin_restore(snapshot.last)) return core_.reaches(snapshot.last);
  Folder& folder = machine_.folder;
  folder.applied = snapshot;
  folder.writes = writes;
  folder.log.clear();
  if (folder.hard_state.term < snapshot.last.term) folder.hard_state = {snapshot.last.term, {}, {}};
  core_.restore(snapshot);
  advance();
  return true;
}

void Consensus::members_changed(const std::vector<raft::Member>& members) {
  members_ = members;
  process_.core().members_changed(members);
}

void Consensus::removed() {
  process_.core().removed();
}

}  // namespace kvorum::sim::fleet
