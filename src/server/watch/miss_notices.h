// MissNotices: the `keymiss` notifications that the reads of one client loop cause. A read notes
// the keys that it did not find; after it the subscribers of all loops are told. Used by the loop's
// thread only.
#pragma once

#include "replica/node_state.h"
#include "replica/stage_messages.h"
#include "state/event.h"

namespace kvorum::server {

class MissNotices {
 public:
  MissNotices(const replica::NodeState& state, replica::ClientGateway& loops)
      : state_(state), loops_(loops) {}

  // Where a read notes the keys that it does not find, empty. Null if nobody wants to know.
  command::EventBatch* begin();
  // The read is over.
  void tell();
  // The read was given up.
  void forget() { noted_.clear(); }

 private:
  static command::EventBatch empty() { return command::EventBatch(nullptr, {.misses = true}); }

  const replica::NodeState& state_;
  replica::ClientGateway& loops_;
  command::EventBatch noted_ = empty();
};

}  // namespace kvorum::server
