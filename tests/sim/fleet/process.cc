#include "tests/sim/fleet/process.h"

#include <algorithm>

#include "replica/members/readiness.h"
#include "tests/sim/fleet/fleet.h"

namespace kvorum::sim::fleet {

namespace {

using Failure = identity::QuestionError::Kind;

constexpr uint64_t kLookTicks = 10;
constexpr uint64_t kDialTicks = 5;
constexpr Time kAskTimeout = 2 * kSecond;

identity::Answer no_answer(Failure kind, std::string why) {
  return tl::unexpected(identity::QuestionError{kind, std::move(why)});
}

}  // namespace

Process::Process(Fleet& fleet, Machine& machine, identity::Options options, identity::Stored stored)
    : fleet_(fleet),
      world_(fleet.world),
      machine_(machine),
      listed_(options.listed),
      core_(std::move(options), std::move(stored)) {
  if (machine.folder.identity) consensus_ = std::make_unique<Consensus>(fleet, machine, *this);
  machine.later(0, [this] { tick(); });
}

bool Process::lists(const Machine& other) const {
  return std::ranges::count(listed_, other.address) > 0;
}

bool Process::is_ready() const {
  if (!consensus_ || !consensus_->hears_leader() || !machine_.folder.has_data()) return false;
  const raft::CoreStatus status = consensus_->core().status();
  std::vector<raft::NodeId> absent = status.configuration.learners;
  std::erase_if(absent, [this](raft::NodeId id) { return core_.is_linked(id); });
  return fleet_.bug == Bug::kReadyBeforeItVotes ||
         replica::has_taken_its_place(status.id, status.configuration,
                                      status.committed_configuration, absent);
}

void Process::tick() {
  if (ticks_ % kLookTicks == 0) step([this] { core_.look(); });
  if (consensus_) {
    if (ticks_ % kDialTicks == 0) dial_all();
    consensus_->tick();
    if (ticks_ % kLookTicks == 0 && !core_.holds_back()) {
      consensus_->write(fleet_.referee.has_clients(machine_) ? fleet_.new_write() : kMaintenance);
    }
  }
  ++ticks_;
  carry_out_actions();
  machine_.later(kTick, [this] { tick(); });
}

void Process::step(const std::function<void()>& input) {
  identity::Facts facts{std::chrono::microseconds(world_.now()), machine_.wall_ms()};
  if (consensus_) {
    facts.take(consensus_->core().status());
    facts.standing.hears_leader = consensus_->hears_leader();
    facts.level = machine_.folder.applied.configuration.level;
  }
  if (fleet_.bug == Bug::kLineageOnlyInFolders) facts.standing.configuration.lineage.clear();
  core_.observe(std::move(facts));
  input();
  carry_out_actions();
}

void Process::carry_out_actions() {
  for (const identity::Action& action : core_.take_actions()) {
    std::visit([this](const auto& each) { this->carry_out(each); }, action);
  }
}

void Process::finish(Time delay, identity::Ticket ticket, identity::Answer outcome) {
  machine_.later(delay, [this, ticket, outcome = std::move(outcome)] {
    step([&] { core_.finished(ticket, outcome); });
  });
}

// Links

Machine* Process::linked_machine(raft::NodeId node) const {
  const auto link = links_.find(node);
  if (link == links_.end()) return nullptr;
  Machine* machine = link->second.machine;
  return machine->run() == link->second.run && fleet_.connects(machine_, *machine) ? machine
                                                                                   : nullptr;
}

void Process::dial_all() {
  std::map<raft::NodeId, Link> before = std::exchange(links_, {});
  for (const raft::Member& member : core_.links()) {
    Machine* peer = member.id == machine_.folder.node() ? nullptr : dial(member);
    if (peer == nullptr) continue;
    links_[member.id] = {peer, peer->run()};
    if (before[member.id] == links_[member.id]) continue;
    core_.set_linked(member.id, true);
    consensus_->linked(member.id);
  }
  for (const auto& [node, link] : before) {
    if (!links_.contains(node)) core_.set_linked(node, false);
  }
}

Machine* Process::dial(const raft::Member& member) {
  Machine* peer = fleet_.reached_at(machine_, member.peer_address);
  if (peer == nullptr || peer->secret != machine_.secret) return nullptr;
  const Folder& own = machine_.folder;
  std::optional<identity::Rejection> rejection;
  if (peer->folder.cluster() != own.cluster()) {
    rejection = peer->process()->core_.dialled_by({own.cluster(), own.node(), member.id});
  } else if (peer->folder.node() == member.id) {
    if (!peer->process()->consensus_->refuses(own.node())) return peer;
    rejection = {true, identity::not_a_member(own.node())};
  }
  if (rejection && rejection->is_final) {
    machine_.later(fleet_.delay(*peer, machine_),
                   [this, why = rejection->why] { step([&] { core_.turned_away(why); }); });
  }
  return nullptr;
}

// Questions

void Process::carry_out(const identity::Ask& ask) {
  Machine* peer = fleet_.reached_at(machine_, ask.address);
  if (peer == nullptr || fleet_.mishap(2) ||
      (fleet_.bug == Bug::kNeverCompare && ask.words[0] == "lineage")) {
    const Time wait = fleet_.mishap(20) ? kAskTimeout : kMillisecond;
    return finish(wait, ask.ticket, no_answer(Failure::kSilence, "silence"));
  }
  if (peer->secret != machine_.secret) {
    if (ask.words[0] == "standing") fleet_.referee.refused_survey(machine_, *peer);
    const bool silence = fleet_.bug == Bug::kRefusalIsSilence;
    return finish(kMillisecond, ask.ticket,
                  no_answer(silence ? Failure::kSilence : Failure::kUnavailable, "wrong secret"));
  }
  // This process may have ended when the answer is given.
  const Answered answered = [this, &machine = machine_, run = machine_.run(), ticket = ask.ticket,
                             open = std::make_shared<bool>(true),
                             way_back =
                                 fleet_.delay(*peer, machine_)](const identity::Answer& answer) {
    if (machine.run() == run && std::exchange(*open, false)) finish(way_back, ticket, answer);
  };
  machine_.later(kAskTimeout, [answered] { answered(no_answer(Failure::kLate, "too late")); });
  identity::Words words = ask.words;
  if (fleet_.bug == Bug::kForgetLostAddresses && words[0] == "lineage") words.back() = "-";
  const Time held_up = fleet_.mishap(3) ? world_.random(2 * kAskTimeout) : 0;
  peer->later(held_up + fleet_.delay(machine_, *peer),
              [peer, words, answered] { peer->process()->asked(words, answered); });
}

void Process::asked(const identity::Words& words, Answered answered) {
  replies_[++last_ticket_] = std::move(answered);
  step([&] { core_.question(last_ticket_, words); });
}

void Process::take_over(const identity::TakeoverRequest& request, Reported reported) {
  reports_[++last_ticket_] = std::move(reported);
  step([&] { core_.take_over(last_ticket_, request); });
}

void Process::carry_out(const identity::Reply& reply) {
  replies_.at(reply.ticket)(identity::answer_of(reply.ok, reply.text));
  replies_.erase(reply.ticket);
}

void Process::carry_out(const identity::Report& report) {
  reports_.at(report.ticket)(report.report);
  reports_.erase(report.ticket);
}

// The rest of the node

void Process::carry_out(const identity::Change& change) {
  consensus_->change(change.request, [this, ticket = change.ticket](bool ok, std::string text) {
    finish(0, ticket, identity::answer_of(ok, std::move(text)));
  });
}

void Process::carry_out(const identity::Save& save) {
  if (save.file == identity::Save::File::kStopped) fleet_.referee.stops_for_good(machine_);
  saves_end_ = std::max(saves_end_, world_.now()) +
               world_.random(fleet_.mishap(10) ? kSecond : 5 * kMillisecond);
  machine_.later(saves_end_ - world_.now(), [this, save] {
    if (fleet_.mishap(3)) return finish(0, save.ticket, identity::answer_of(false, "no room"));
    machine_.folder.files[save.file] = save.text;
    if (save.file == identity::Save::File::kPromise) machine_.folder.promised_at = world_.now();
    if (fleet_.mishap(5)) return machine_.restart(world_.random(5 * kSecond));
    finish(0, save.ticket, "");
  });
}

}  // namespace kvorum::sim::fleet
