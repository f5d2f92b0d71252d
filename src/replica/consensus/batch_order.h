// BatchOrder: what a leader knows about the batches that every node has proposed through it. It
// brings them into the order in which the state machine executes them (command/batch.h), because a
// batch that enters the log too early has no effect. Such batches are held until those before them
// have arrived, and duplicates are recognized. Pure; owned by the raft stage.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "command/batch.h"
#include "raft/types.h"
#include "storage/store/store.h"

namespace kvorum::replica {

enum class Turn : uint8_t {
  kNow,         // propose it
  kKnown,       // it is in the log, was executed, or can never be: do nothing
  kOutOfOrder,  // a batch before it is missing
};

class BatchOrder {
 public:
  // The leader does not know which batches earlier terms left in the log. So every batch is out of
  // order until an entry of this term is executed.
  void begin_term(raft::Term term);
  bool known() const { return executed_term_ == term_; }
  // Entries up to `last` were executed; `proposers` is what the state machine remembers.
  void executed(raft::EntryId last, std::vector<storage::Proposer> proposers);
  const std::vector<storage::Proposer>& executed() const { return executed_; }

  // Whether a batch that was proposed in this term is not executed yet.
  bool has_unexecuted() const;
  Turn turn_of(const command::BatchIdentity& identity) const;
  // The batch was proposed, as the entry `index`.
  void proposed(const command::BatchIdentity& identity, raft::Index index);

  // Keeps a batch that is out of order, or that has to wait for the log. Returns false if there is
  // no room.
  [[nodiscard]] bool hold(const command::BatchIdentity& identity, std::string data);
  // Passes the held batches whose turn has come to `propose`, in order, until it returns false.
  // If `propose` accepts a batch, it calls proposed() and may move from `data`.
  using Propose = std::function<bool(const command::BatchIdentity& identity, std::string& data)>;
  void release(const Propose& propose);

 private:
  // An incarnation of a node and a sequence number in it, in the order of execution.
  using Place = std::pair<uint64_t, uint64_t>;
  struct Proposals {
    std::deque<std::pair<Place, raft::Index>> in_log;  // not executed yet
    std::map<Place, std::string> held;
  };

  bool release(raft::NodeId node, Proposals& proposals, const Propose& propose);

  raft::Term term_;
  raft::Term executed_term_;  // of the last executed entry
  std::vector<storage::Proposer> executed_;
  std::map<raft::NodeId, Proposals> nodes_;
  size_t held_bytes_ = 0;
};

}  // namespace kvorum::replica
