// Diagnostics: the data behind SLOWLOG, COMMANDLOG and LATENCY. Belongs to loop 0, and only its
// thread may use it. Other threads send their notes through LoopGroup::slow.
#pragma once

#include "config/config.h"
#include "replica/node_state.h"
#include "server/acl_log.h"
#include "server/latency.h"
#include "server/slow_log.h"

namespace kvorum::server {

class Diagnostics {
 public:
  void add(replica::SlowNote note, const Config& config);
  SlowLog& slow_log() { return slow_log_; }
  SlowLog& large_requests() { return large_requests_; }
  SlowLog& large_replies() { return large_replies_; }
  AclLog& acl_log() { return acl_log_; }
  Latency& latency() { return latency_; }

 private:
  SlowLog slow_log_;
  SlowLog large_requests_;
  SlowLog large_replies_;
  AclLog acl_log_;
  Latency latency_;
};

// Publishes the durations from which on the node's threads write notes.
void publish_slow_thresholds(replica::NodeState& state, const Config& config);

}  // namespace kvorum::server
