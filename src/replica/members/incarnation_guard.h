// IncarnationGuard: ends the process as soon as a note, an entry or the replicated state shows that
// its data folder is an old copy (see known_incarnations.h). It also sends the notes by which other
// members find this out, and ends a node whose committed entries the cluster has lost to such a
// copy. Owned by the raft stage.
#pragma once

#include <map>
#include <span>
#include <string>

#include "raft/core.h"
#include "replica/members/known_incarnations.h"
#include "replica/peer_gateway.h"

namespace kvorum::replica {

class IncarnationGuard {
 public:
  IncarnationGuard(const raft::Core& core, const Incarnation& own, PeerGateway& peers)
      : core_(core), peers_(peers), self_(core.status().id), incarnations_(self_, own) {}

  // Called when the link to `peer` is new.
  void introduce(raft::NodeId peer);
  // Called with what the state machine remembers: at the start, and whenever it has advanced.
  void check_executed(std::span<const storage::Proposer> proposers);
  // Must be called before the core gets the message.
  void check_message(const raft::Envelope& envelope);
  void check_note(const Note& note) const;

 private:
  // What a peer has acknowledged to this node. It is kept after this node has stopped leading.
  struct Acknowledged {
    raft::Term term{};
    raft::Index index{};
    auto operator<=>(const Acknowledged&) const = default;
  };

  void check_entries(const raft::AppendRequest& append) const;
  void check_history(const raft::AppendRequest& append) const;
  [[noreturn]] void end(const std::string& why) const;

  const raft::Core& core_;
  PeerGateway& peers_;
  const raft::NodeId self_;
  KnownIncarnations incarnations_;
  std::map<raft::NodeId, Acknowledged> met_;  // each peer that this node has had a link to
};

}  // namespace kvorum::replica
