// ClusterShare: a client loop's part in making the members look like one server. It owns the
// classes of this folder, and the loop's copy of the replicated state that they follow. Used by the
// loop's thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/string_hash.h"
#include "server/cache/evictor.h"
#include "server/client/cluster/cluster_parts.h"
#include "server/client/cluster/cluster_settings.h"
#include "server/client/cluster/dead_reporters.h"
#include "server/client/cluster/scatter_gather.h"
#include "server/client/cluster/subscriber_reports.h"
#include "server/client/delivery/publisher.h"
#include "server/writes/own_writes.h"

namespace kvorum::server {

class ClusterShare {
 public:
  // Only keeps the references, so the last three may be constructed later.
  ClusterShare(LoopContext& context, Scheduler& scheduler, LocalReader& reader,
               WriteBatcher& writes, Subscribers& subscribers, TrackingRedirects& redirects,
               ConnectionDrain& connection_drain);

  OwnWrites& writes() { return writes_; }
  ScatterGather& scatter_gather() { return scatter_gather_; }
  ClusterParts& parts() { return loop_; }
  ClusterSettings& settings() { return settings_; }
  SubscriberReports& reports() { return reports_; }
  Publisher& publisher() { return publisher_; }

  // How many subscriptions on other nodes a message on this channel reaches. Never waits.
  uint64_t receivers_elsewhere(std::string_view channel, bool shard);

  // Call this before commands run or changes are delivered. Cheap if nothing has changed.
  void refresh();
  // Call this at the end of every turn, before the writes are sent.
  void finish_turn();
  // Call this regularly.
  void tick();

 private:
  void evict();
  void tell_of_reads(size_t reads_min);

  ClusterParts loop_;
  OwnWrites writes_;
  ScatterGather scatter_gather_;
  ClusterSettings settings_;
  Evictor evictor_;
  SubscriberReports reports_;
  DeadReporters dead_reporters_;
  Publisher publisher_;

  std::optional<uint64_t> version_;  // see NodeState::shared_version
  std::vector<command::Reporter> reporters_;
  // Recent results of receivers_elsewhere() by topic, and the applied index at which they hold.
  std::unordered_map<std::string, uint64_t, StringHash, std::equal_to<>> receivers_;
  uint64_t receivers_index_ = 0;
};

}  // namespace kvorum::server
