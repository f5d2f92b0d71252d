// PendingBatches: the batches that clients of this node wait for, from their arrival to their
// execution here. Each is proposed under an identity (command/batch.h), by this node or through the
// leader, and again whenever it may have been lost. The state machine executes it only once, so a
// batch survives a change of leader. Clients get an error only for a batch that certainly had no
// effect, or, after the timeout, one that says that the result is uncertain. Pure: no clock, no
// thread; owned by the raft stage.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "command/batch.h"
#include "raft/types.h"
#include "replica/stage_messages.h"
#include "storage/store/store.h"

namespace kvorum::replica {

// The result of an attempt to send a batch.
enum class Sent : uint8_t {
  kTaken,    // it was sent
  kLater,    // it can't be sent now: try again
  kRefused,  // too many batches are in progress: refuse the newest
};

class PendingBatches {
 public:
  // See Incarnation.
  PendingBatches(raft::NodeId node, uint64_t incarnation)
      : node_(node), incarnation_(incarnation) {}

  raft::NodeId node() const { return node_; }
  uint64_t incarnation() const { return incarnation_; }
  bool empty() const { return batches_.empty(); }
  size_t size() const { return batches_.size(); }

  void add(BatchOrigin origin, std::string data, uint64_t deadline_tick);
  // Adds an empty batch that no client waits for. Once it is executed, every member's state
  // remembers the incarnation.
  void announce();

  // Sends the unsent batches in order, until one is not accepted. `refuse` is called for a batch
  // that was kRefused.
  using Propose = std::function<Sent(const std::string& data)>;
  using Refuse = std::function<void(const BatchOrigin& origin)>;
  void send(const Propose& propose, const Refuse& refuse, uint64_t tick);
  // Returns whether the oldest batch was sent so long ago that it, and those after it, must be
  // considered lost.
  bool overdue(uint64_t tick, uint64_t resend_ticks) const;

  // Batches sent from `sequence` of `incarnation` on may be lost, and will be sent again. Without
  // arguments: all of them.
  void lost();
  void lost_from(uint64_t incarnation, uint64_t sequence);

  // Takes items out of a batch (command::withdraw_items). True: the batch never left this node, so
  // they have no effect. Otherwise they are only missing if the batch is sent again, and the reply
  // shows which version was executed.
  bool withdraw(uint32_t loop, uint64_t number, const std::set<size_t>& items);

  // Called when a committed entry is about to be executed. Returns who gets its replies; nothing if
  // no client of this node waits for it.
  std::optional<BatchOrigin> hand_over(const command::BatchIdentity& identity, raft::Index index);
  // Entries up to `applied` were executed; `own` is what the state machine remembers of this node.
  // `unknown` is called for batches that were executed in a snapshot, because their replies are not
  // known.
  void executed(raft::Index applied, const storage::Proposer& own, const Refuse& unknown);

  // Gives up batches whose deadline is `tick` or earlier. `refuse` is called for those that were
  // never sent, so nothing was written, and `unknown` for the others, whose result is open. An
  // empty batch replaces each of the latter under the same identity. Whichever of the two is
  // committed first is executed.
  void expire(uint64_t tick, const Refuse& refuse, const Refuse& unknown);

 private:
  struct Batch {
    BatchOrigin origin;
    std::string data;  // includes its identity once it was sent
    uint64_t deadline_tick = 0;
    uint64_t sequence = 0;  // 0: it never left this node, so it has no identity yet
    uint64_t sent_tick = 0;
    bool given_up = false;    // no client waits for it any more
    bool under_way = false;   // sent, and not known to be lost
    raft::Index handed_over;  // the entry whose execution answers it
  };

  const raft::NodeId node_;
  const uint64_t incarnation_;
  uint64_t last_sequence_ = 0;
  std::deque<Batch> batches_;  // in the order of arrival, and so of their sequence numbers
};

}  // namespace kvorum::replica
