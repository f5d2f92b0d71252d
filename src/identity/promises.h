// Promises: the part of identity::Core with a member's role in a takeover. Its questions:
//
//   "standing"            a Standing
//   "promise" plan        OK, unless the node has recently promised to follow another leader
//   "take-over" plan      OK, once the plan is on disk
#pragma once

#include <optional>

#include "identity/context.h"

namespace kvorum::identity {

class Promises {
 public:
  explicit Promises(Context& context);

  // Call this after each Context::observe().
  void observed();
  Standing standing() const;
  // For "promise" and "take-over".
  void answer(const Words& words, const Context::Next& done);
  void invited(const Invitation& invitation);
  // An operator is shown what this plan keeps.
  void previewed(const TakeoverPlan& plan);
  // Whether a takeover from this cluster may count on this node.
  bool may_be_kept() const {
    return holds() || (promise_ && context_.running_for() < promise_->until);
  }

 private:
  struct Promise {
    raft::NodeId leader;
    raft::EntryId last;  // of this node's log
    Monotonic until{0};  // counts from the start
    bool durable = false;
  };

  // A promise ends with the next one, and when the log grows: then the cluster has gone on.
  bool holds() const { return promise_ && context_.facts().standing.last <= promise_->last; }
  Status check(const TakeoverPlan& plan) const;
  void promise(raft::NodeId leader, const Context::Next& done);
  void lead(TakeoverPlan plan, const Context::Next& done);

  Context& context_;
  std::optional<Promise> promise_;
  uint64_t promises_made_ = 0;
  Previewed previewed_;
  Monotonic leader_heard_{0};  // counts from the start
};

}  // namespace kvorum::identity
