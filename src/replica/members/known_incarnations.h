// KnownIncarnations: the newest incarnation of every node in the replicated state, and whether
// others know more about this node than its own data folder does. If they do, the folder is an old
// copy. It may lack votes and entries that others rely on, so the node must end. Pure; owned by the
// raft stage.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "raft/types.h"
#include "replica/note.h"
#include "storage/store/store.h"

namespace kvorum::replica {

// One run of a node on its data folder. The number grows with every start. The increments are
// random, so two nodes that start on copies of one folder get different numbers. The number is part
// of the identity of the node's batches (command/batch.h).
struct Incarnation {
  uint64_t number = 0;
  uint64_t previous = 0;  // the last one in the data folder; 0: none
  // Consecutive incarnations of this folder, ascending. A number between two of them was used by
  // another copy. Without this list, a few restarts would take an old copy past every number that
  // the cluster knows.
  std::vector<uint64_t> series = {};

  // `executed` is the newest incarnation in the node's own store; `step` is random and positive.
  Incarnation next(uint64_t executed, uint64_t step) const;
};

// Members send each other this one-way note whenever a link is established, and whenever they
// learn of a newer incarnation of the receiver:
//   "run" <the sender's> <the newest known of the receiver, or 0> <term> <index>
// In that term, the receiver has acknowledged the log up to that index to the sender. The index is
// 0 if the sender has not led. Later versions may add words.
bool is_incarnation_note(const Note& words);

class KnownIncarnations {
 public:
  KnownIncarnations(raft::NodeId self, Incarnation own) : self_(self), own_(std::move(own)) {}

  const Incarnation& own() const { return own_; }
  // The replicated state records whose batches were executed. Only those incarnations count: anyone
  // can start a copy of a folder, and that must not stop the node that the cluster relies on.
  // Returns whether the incarnation is newer than the known one.
  bool learn(const storage::Proposer& proposer);

  Note note_for(raft::NodeId peer, raft::Term term, raft::Index acknowledged) const;
  // Returns why this node must end, according to a peer's note; empty if it need not. `term` and
  // `last` are this node's term and last log index.
  std::string why_end(const Note& note, raft::Term term, raft::Index last) const;
  // Returns whether this node had an incarnation with that number that is missing in its data
  // folder.
  bool forgotten(uint64_t number) const;

 private:
  const raft::NodeId self_;
  const Incarnation own_;
  std::map<raft::NodeId, uint64_t> newest_;
};

// Explains why a node whose folder lacks an incarnation, or entries, must end, and what to do.
std::string explain_old_folder(raft::NodeId node);

}  // namespace kvorum::replica
