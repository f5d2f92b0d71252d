#include "replica/members/incarnation_guard.h"

#include <algorithm>
#include <optional>
#include <string>

#include "base/check.h"
#include "command/batch.h"
#include "replica/members/lost_entries.h"

namespace kvorum::replica {

// A node that comes back must learn immediately what it may have forgotten: before it votes, and
// before it answers a client.
void IncarnationGuard::introduce(raft::NodeId peer) {
  const auto [term, index] = met_[peer];
  peers_.tell(peer, incarnations_.note_for(peer, term, index));
}

// A link may come up before the log has been replayed, so a peer is told again.
void IncarnationGuard::check_executed(std::span<const storage::Proposer> proposers) {
  for (const storage::Proposer& proposer : proposers) {
    if (proposer.node == self_) {
      if (incarnations_.forgotten(proposer.incarnation)) end(explain_old_folder(self_));
    } else if (incarnations_.learn(proposer) && met_.contains(proposer.node)) {
      introduce(proposer.node);
    }
  }
}

void IncarnationGuard::check_message(const raft::Envelope& envelope) {
  if (const auto* append = std::get_if<raft::AppendRequest>(&envelope.message)) {
    check_entries(*append);
    if (envelope.term >= core_.term()) check_history(*append);
    return;
  }
  const auto* reply = std::get_if<raft::AppendReply>(&envelope.message);
  if (reply == nullptr || !reply->accepted || reply->match == raft::Index()) return;
  // An index beyond this log must not count against the peer, even after the log has grown.
  if (envelope.term != core_.term() || reply->match > core_.last_index()) return;
  Acknowledged& known = met_[envelope.from];
  known = std::max(known, Acknowledged{envelope.term, reply->match});
}

void IncarnationGuard::check_entries(const raft::AppendRequest& append) const {
  for (const raft::EntryPtr& entry : append.entries) {
    if (entry == nullptr || entry->kind != raft::EntryKind::kCommands) continue;
    const std::optional<command::BatchIdentity> identity = command::identity_of(entry->data);
    if (!identity || identity->node != self_) continue;
    if (incarnations_.forgotten(identity->incarnation)) end(explain_old_folder(self_));
  }
}

// Two different entries are committed at one index only if a voter has forgotten its log.
void IncarnationGuard::check_history(const raft::AppendRequest& append) const {
  const auto check = [&](raft::EntryId id) {
    if (id.index > append.commit || !core_.contradicts_committed(id)) return;
    stop_with_lost_entry(peers_, self_, id.index);
  };
  check(append.previous);
  for (const raft::EntryPtr& entry : append.entries) {
    if (entry != nullptr) check(entry->id);
  }
}

void IncarnationGuard::check_note(const Note& note) const {
  const std::string why = incarnations_.why_end(note, core_.term(), core_.status().last.index);
  if (!why.empty()) end(why);
}

// The only member that knows may be gone when a supervisor starts this node again.
void IncarnationGuard::end(const std::string& why) const {
  peers_.forbid_restart(why);
  die(why);
}

}  // namespace kvorum::replica
