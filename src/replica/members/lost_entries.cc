#include "replica/members/lost_entries.h"

#include "base/check.h"
#include "base/logger.h"
#include "raft/configuration.h"

namespace kvorum::replica {

namespace {

constexpr NoteType<std::string> kAskCommittedNote{"committed?"};
constexpr NoteType<raft::Term, raft::Term, raft::Index, UnixMillis> kCommittedNote{"committed"};
constexpr NoteType<raft::Index> kLostNote{"lost"};

}  // namespace

void stop_with_lost_entry(PeerGateway& peers, raft::NodeId self, raft::Index index) {
  const std::string why = fmt::format(
      "the leader has committed a different entry {} than this node: a member was probably "
      "started on an old copy of its data folder. This node stops. Keep its data folder, which "
      "may have acknowledged writes that the cluster has lost. Remove the node from the cluster "
      "(RAFT REMOVE {}), then start it with a new data folder and --join",
      index, self);
  peers.forbid_restart(why);
  die(why);
}

void LostEntries::send_reports() {
  if (owed_.empty()) return;
  const CommitPoint own = history_.point();
  if (own.id.index < recovered_) return;
  for (const raft::NodeId peer : std::exchange(owed_, {})) {
    peers_.tell(peer, kCommittedNote(core_.term(), own.id.term, own.id.index, own.first_stamp));
  }
}

void LostEntries::tick() {
  std::erase_if(reports_, [this](const auto& each) {
    return raft::find_member(core_.configuration().members, each.first) == nullptr;
  });
  uint64_t lost = 0;
  for (auto& [member, report] : reports_) {
    if (report.is_open) judge(member, report);
    lost += report.is_lost ? 1 : 0;
  }
  state_.members_with_lost_entries.store(lost, std::memory_order_relaxed);
}

void LostEntries::heard(raft::NodeId from, const Note& note) {
  if (kAskCommittedNote.read(note)) return report_to(from);
  if (const auto lost = kLostNote.read(note); lost && from == core_.leader())
    stop_with_lost_entry(peers_, core_.status().id, std::get<0>(*lost));
  const auto committed = kCommittedNote.read(note);
  if (!committed) return;
  const auto [term, entry_term, index, first_stamp] = *committed;
  Report& report = reports_[from];
  report.term = term;
  report.point = {{entry_term, index}, first_stamp};
  judge(from, report);
}

// Only the leader stops a member, because only it knows which of the two histories continues.
void LostEntries::judge(raft::NodeId member, Report& report) {
  const raft::Index index = report.point.id.index;
  const bool was_lost = std::exchange(report.is_lost, history_.excludes(report.point));
  report.is_open = !report.is_lost && index > history_.point().id.index;
  if (!report.is_lost) return;
  if (!was_lost) {
    log_error(
        "node {} has committed an entry {} that this node lacks, so acknowledged writes may be "
        "lost: a member was probably started on an old copy of its data folder. Keep the data "
        "folder of the node that stops",
        member, index);
  }
  if (core_.role() == raft::Role::kLeader) peers_.tell(member, kLostNote(index));
}

// What a member commits after a report in this term comes from this leader.
bool LostEntries::may_replace_state_of(raft::NodeId member) {
  const auto found = reports_.find(member);
  if (found == reports_.end() || found->second.term != core_.term()) {
    if (!core_.configuration().level.has_term_history()) return true;
  } else if (!found->second.is_lost && !found->second.is_open) {
    return true;
  }
  peers_.tell(member, kAskCommittedNote("-"));
  return false;
}

}  // namespace kvorum::replica
