#include "replica/members/incarnation_guard.h"

#include <optional>
#include <string>

#include "base/check.h"
#include "command/batch.h"

namespace kvorum::replica {

// A node that comes back must learn immediately what it may have forgotten: before it votes, and
// before it answers a client.
void IncarnationGuard::introduce(raft::NodeId peer, std::span<const storage::Proposer> proposers) {
  incarnations_.learn(proposers);
  raft::Index acknowledged;
  if (core_.role() == raft::Role::kLeader) {
    for (const raft::PeerStatus& progress : core_.status().progress) {
      if (progress.id == peer) acknowledged = progress.match;
    }
  }
  peers_.send(peer, peer::Request{0, incarnations_.note_for(peer, core_.term(), acknowledged)});
}

void IncarnationGuard::check_entries(const raft::Envelope& envelope) const {
  const auto* append = std::get_if<raft::AppendRequest>(&envelope.message);
  if (append == nullptr) return;
  for (const raft::EntryPtr& entry : append->entries) {
    if (entry == nullptr || entry->kind != raft::EntryKind::kCommands) continue;
    const std::optional<command::BatchIdentity> identity = command::identity_of(entry->data);
    if (!identity || identity->node != self_) continue;
    if (incarnations_.forgotten(identity->incarnation)) die(explain_old_folder(identity->node));
  }
}

void IncarnationGuard::check_executed(const std::vector<storage::Proposer>& proposers) const {
  const storage::Proposer* own = storage::find_proposer(proposers, self_);
  if (own != nullptr && incarnations_.forgotten(own->incarnation)) die(explain_old_folder(self_));
}

void IncarnationGuard::check_note(const IncarnationNote& note) const {
  const std::string why = incarnations_.why_end(note, core_.term(), core_.status().last.index);
  if (!why.empty()) die(why);
}

}  // namespace kvorum::replica
