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

// A tick of the raft stage, and the same moment by LargeWork::patient_tick(). Deadlines are
// patient.
struct Moment {
  uint64_t tick = 0;
  uint64_t patient_tick = 0;
};

class PendingBatches {
 public:
  // See Incarnation.
  PendingBatches(raft::NodeId node, uint64_t incarnation)
      : node_(node), incarnation_(incarnation) {}

  raft::NodeId node() const { return node_; }
  bool empty() const { return batches_.empty(); }
  bool has_sent() const { return !empty() && batches_.front().sequence != 0; }
  bool has_large() const;
  bool has_handed_over() const;
  size_t size() const { return batches_.size(); }

  // `spare` is empty or a copy of `data`, with room for an identity. A large batch comes with one,
  // because the raft stage has no time to make it.
  void add(BatchOrigin origin, std::string data, uint64_t deadline_tick, std::string spare = {});
  // Adds an empty batch that no client waits for. Once it is executed, every member's state
  // remembers the incarnation.
  void announce();

  // Sends the unsent batches in order, until `propose` returns false: it can't be sent now. `copy`
  // returns a copy of `data`. None is sent while more than `window_bytes` are not committed.
  using Copy = std::function<std::string()>;
  using Propose = std::function<bool(const std::string& data, const Copy& copy)>;
  using Refuse = std::function<void(const BatchOrigin& origin)>;
  void send(const Propose& propose, Moment now, size_t window_bytes = SIZE_MAX);
  // If the oldest batch was sent too long ago, it and those after it are considered lost. A large
  // one is given more time, and the time of large work does not count for it.
  void lose_overdue(Moment now, uint64_t resend_ticks);

  // Batches sent from `sequence` of `incarnation` on may be lost, and will be sent again. Without
  // arguments: all of them.
  void lost();
  void lost_from(uint64_t incarnation, uint64_t sequence);

  // Takes items out of a batch (command::withdraw_items). True: the batch never left this node, so
  // they have no effect. Otherwise they are only missing if the batch is sent again, and the reply
  // shows which version was executed.
  bool withdraw(uint32_t loop, uint64_t number, const std::set<size_t>& items);

  // The origin of a batch, ready to be copied to the applier. Null if no client waits for it.
  const BatchOrigin* share_origin(const command::BatchIdentity& identity);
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
  // committed first is executed. Those that were handed over only expire if `applier_stalls`.
  void expire(uint64_t tick, const Refuse& refuse, const Refuse& unknown,
              bool applier_stalls = false);

 private:
  struct Batch {
    BatchOrigin origin;
    std::string data;   // includes its identity once it was sent
    std::string spare;  // without an identity
    uint64_t deadline_tick = 0;
    uint64_t sequence = 0;  // 0: it never left this node, so it has no identity yet
    Moment sent;
    bool given_up = false;    // no client waits for it any more
    bool under_way = false;   // sent, and not known to be lost
    raft::Index handed_over;  // the entry whose execution answers it

    std::string copy();
    const BatchOrigin* share_origin();
  };

  Batch* find(const command::BatchIdentity& identity);

  const raft::NodeId node_;
  const uint64_t incarnation_;
  uint64_t last_sequence_ = 0;
  std::deque<Batch> batches_;  // in the order of arrival, and so of their sequence numbers
};

}  // namespace kvorum::replica
