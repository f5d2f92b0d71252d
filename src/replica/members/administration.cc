#include "replica/members/administration.h"

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "base/result.h"
#include "raft/configuration.h"
#include "replica/members/membership.h"

namespace kvorum::replica {

namespace {

// Intervals for maintain_members().
constexpr uint64_t kLookEveryTicks = 10;
constexpr uint64_t kAskEveryTicks = 100;
// Limit for changes in progress. Members send theirs to the leader, and a faulty member must not
// fill its memory.
constexpr size_t kChangesMax = 1000;
// Each attempt to transfer leadership holds up the writes for an election timeout.
constexpr uint32_t kTransferAttemptsMax = 3;
constexpr std::string_view kNotTakenOver = "TRYAGAIN the other node did not take over in time";

constexpr NoteType<uint64_t, uint64_t> kDiskUseNote{"disk-use"};
constexpr NoteType<uint64_t, uint64_t, uint64_t> kVitalsNote{"disk-use"};
constexpr NoteType<raft::Index> kCheckLaterNote{"check-later"};
constexpr NoteType<raft::Index, uint64_t> kCheckedNote{"checked"};

}  // namespace

std::string removed_before(raft::NodeId id) {
  return fmt::format(
      "ERR node {} was removed from the cluster: it can join again as another node, "
      "with an empty folder and --join",
      id);
}

Administration::Administration(raft::Core& core, Ask ask, StateCheck::Accuse accuse)
    : core_(core),
      ask_(std::move(ask)),
      levels_(core.status().id,
              [this](raft::NodeId member, Note note) {
                ask_(member, {0, std::move(note)});
              }),
      check_(core, std::move(accuse)) {}

void Administration::begin(AdminRequest request, bool forward, uint64_t deadline_tick,
                           AdminDone done, std::optional<uint64_t> users_version) {
  if (changes_.size() >= kChangesMax) {
    return done(false, "TRYAGAIN too many changes of the cluster are under way");
  }
  Change change;
  change.request = std::move(request);
  change.forward = forward;
  change.deadline_tick = deadline_tick;
  change.done = std::move(done);
  change.users_version = users_version;
  changes_.push_back(std::move(change));
}

void Administration::answered(const peer::Answer& answer) {
  auto change = std::ranges::find(changes_, answer.id, &Change::asked);
  if (answer.id == 0 || change == changes_.end()) return;
  if (!answer.ok && answer.text == kUsersOutdated) {
    change->asked = 0;
    change->outdated = true;
    change->why_not_yet = "this node does not have the cluster's newest users yet: ask another";
    return;
  }
  const bool gives_up =
      answer.text == kNotTakenOver && ++change->failed_transfers == kTransferAttemptsMax;
  if (!answer.ok && answer.text.starts_with("TRYAGAIN") && !gives_up) {
    change->asked = 0;
    change->why_not_yet = answer.text.substr(answer.text.find(' ') + 1);
    return;
  }
  AdminDone done = std::move(change->done);
  changes_.erase(change);
  done(answer.ok, answer.text);
}

// Requests to this node are sent again, which does no harm.
void Administration::linked(raft::NodeId node) {
  levels_.linked(node);
  check_.linked();
  asked_at_ = 0;
  for (Change& change : changes_) {
    if (change.asked_whom == node) change.asked = 0;
  }
}

void Administration::reported(raft::NodeId from, const AdminWords& report) {
  levels_.hear(from, report, core_.configuration());
  if (const auto use = kDiskUseNote.read(report))
    vitals_[from] = {std::get<0>(*use), std::get<1>(*use)};
  if (const auto all = kVitalsNote.read(report)) vitals_[from].symptoms = {std::get<2>(*all)};
  if (const auto later = kCheckLaterNote.read(report)) check_.excuse(from, std::get<0>(*later));
  if (const auto checked = kCheckedNote.read(report))
    check_.reported(from, std::get<0>(*checked), std::get<1>(*checked));
}

void Administration::checked_here(raft::Index index, std::optional<uint64_t> hash,
                                  std::string next) {
  if (core_.role() != raft::Role::kLeader) {
    return ask_(core_.leader(), {0, hash ? kCheckedNote(index, *hash) : kCheckLaterNote(index)});
  }
  hash ? check_.reported_here(index, *hash, std::move(next)) : check_.excuse(core_.leader(), index);
}

void Administration::know_vitals(Vitals own, uint64_t tick) {
  if (own.disk_used_bytes == 0 || core_.leader() == raft::kNoNode) return;
  const bool leads = core_.role() == raft::Role::kLeader;
  if (leads) vitals_[core_.leader()] = own;
  if (tick < vitals_told_at_ + kAskEveryTicks) return;
  vitals_told_at_ = tick;
  std::erase_if(vitals_, [&](const auto& known) {
    return !leads || raft::find_member(core_.configuration().members, known.first) == nullptr;
  });
  if (leads) return;
  ask_(core_.leader(),
       {0, kVitalsNote(own.disk_used_bytes, own.disk_free_bytes, own.symptoms.bits)});
}

void Administration::committed(raft::EntryId id) {
  for (auto change = changes_.begin(); change != changes_.end();) {
    if (!change->proposed || change->proposed->index > id.index) {
      ++change;
      continue;
    }
    const bool mine = *change->proposed == id;
    if (mine && (change->joint || std::holds_alternative<MoveVoters>(change->request))) {
      change->proposed.reset();
      change->leaving_joint = true;
      continue;
    }
    AdminDone done = std::move(change->done);
    change = changes_.erase(change);
    if (done) done(mine, mine ? "OK" : "UNCERTAIN leadership was lost meanwhile: see RAFT MEMBERS");
  }
}

void Administration::advance(uint64_t tick, UnixMillis now) {
  tick_ = tick;
  now_ = now;
  maintain_members(tick);
  check_.advance(tick, now);
  for (auto change = changes_.begin(); change != changes_.end();) {
    std::optional<End> end = go_on(*change);
    if (!end && tick >= change->deadline_tick) end = timed_out(*change);
    if (!end) {
      ++change;
      continue;
    }
    AdminDone done = std::move(change->done);
    change = changes_.erase(change);
    if (done) done(end->ok, std::move(end->text));
  }
}

Administration::End Administration::timed_out(const Change& change) const {
  if (change.check != 0) {
    return {false,
            "TRYAGAIN there is more to compare than the time allowed; RAFT MEMBERS shows "
            "what the regular comparison finds"};
  }
  if (change.asked != 0 || change.proposed || change.leaving_joint) {
    return {false, "UNCERTAIN it was begun but is not done yet: see RAFT MEMBERS"};
  }
  if (change.why_not_yet.empty()) return {false, "CLUSTERDOWN there is no leader, try again"};
  return {false, "TRYAGAIN " + change.why_not_yet};
}

// The leader was asked to hand over to the voter with the longest log, and now another node leads,
// possibly this one. If it were asked again, leadership would be transferred once more.
bool Administration::handed_over(const Change& change) const {
  const auto* transfer = std::get_if<TransferLeadership>(&change.request);
  return transfer != nullptr && transfer->to == raft::kNoNode &&
         change.asked_whom != raft::kNoNode && core_.leader() != raft::kNoNode &&
         core_.leader() != change.asked_whom;
}

std::optional<Administration::End> Administration::go_on(Change& change) {
  const bool leads = core_.role() == raft::Role::kLeader;
  if (change.transferring) {
    if (!leads && core_.leader() != raft::kNoNode) {
      return End{true, fmt::format("{}", core_.leader())};
    }
    if (leads && core_.status().transfer_target == raft::kNoNode) {
      return End{false, std::string(kNotTakenOver)};
    }
    return std::nullopt;
  }
  if (change.check != 0) {
    const StateCheck::Outcome& outcome = check_.outcome();
    if (outcome.pass < change.check) return std::nullopt;
    return End{outcome.equal, outcome.text};
  }
  // This includes a change that this node proposed before it lost leadership, for example because
  // it removed itself. What is committed at that log index decides.
  if (change.proposed) return std::nullopt;
  // Whoever leads completes the change. A move ends when the leader has moved too.
  if (change.leaving_joint) {
    if (raft::is_joint(core_.status().committed_configuration)) return std::nullopt;
    const bool moves = std::holds_alternative<MoveVoters>(change.request);
    if (moves && !raft::contains(core_.configuration().voters, core_.leader())) return std::nullopt;
    return moves ? moved() : End{true, "OK"};
  }
  if (!leads) change.roll_call_tick.reset();
  if (handed_over(change)) return End{true, fmt::format("{}", core_.leader())};
  // If the request is with the leader, the leader's answer decides.
  const bool unsent = leads || change.asked == 0;
  if (unsent && change.users_version && *change.users_version < users_version_) {
    return End{false, std::string(kUsersOutdated)};
  }
  if (change.outdated) return std::nullopt;
  if (leads) {
    change.asked = 0;
    if (change.users_version && !has_newest_users_) return std::nullopt;
    return std::visit([&](const auto& request) { return start(change, request); }, change.request);
  }
  if (!change.forward) return End{false, "TRYAGAIN this node does not lead"};
  const raft::NodeId leader = core_.leader();
  if (leader == raft::kNoNode && is_question(change.request)) {
    return End{false, "CLUSTERDOWN there is no leader, try again"};
  }
  if (leader == raft::kNoNode || (change.asked != 0 && change.asked_whom == leader)) {
    return std::nullopt;
  }
  // Any change may be requested again, because repeating it changes nothing.
  change.asked = ++last_request_;
  change.asked_whom = leader;
  ask_(leader, {change.asked, with_users_version(encode(change.request), change.users_version)});
  return std::nullopt;
}

// Does what nobody has to ask for: replaces members by their successors, makes learners voters,
// and raises the feature level.
void Administration::maintain_members(uint64_t tick) {
  if (tick < looked_at_ + kLookEveryTicks) return;
  looked_at_ = tick;
  const raft::Configuration& current = core_.configuration();
  if (asked_at_ == 0 || tick >= asked_at_ + kAskEveryTicks) {
    asked_at_ = tick;
    levels_.ask(current);
  }
  level_held_back_by_ = levels_.held_back_by(current);
  if (!core_.leader_ready()) return;
  raft::Configuration target = current;
  if (!current.learners.empty() && current.level.is_served()) {
    const raft::CoreStatus status = core_.status();
    target = after_succession(status).value_or(promoted(current, due_for_promotion(status)));
  }
  target.level = levels_.target(current);
  if (target == current) return;
  std::vector<raft::NodeId> gone = raft::others(current, core_.leader());
  std::erase_if(gone, [&](raft::NodeId id) { return raft::is_member(target, id); });
  std::vector<raft::NodeId> new_voters = target.voters;
  std::erase_if(new_voters, [&](raft::NodeId id) { return raft::is_voter(current, id); });
  const bool raises = target.level > current.level;
  // This is refused while another change is in progress, and tried again later.
  if (!core_.propose_configuration(target, now_)) return;
  if (raises) log_info("raising the feature level to {}", target.level);
  for (const raft::NodeId id : new_voters)
    log_info("node {} has caught up, and becomes a voter", id);
  if (!gone.empty()) {
    log_info("replacing node {}, whose machine has joined again with an empty data folder",
             fmt::join(gone, " and "));
  }
}

}  // namespace kvorum::replica
