// SubscriberReports: logs how many subscribers this loop has for each topic, and holds their
// confirmations back until all members have applied that. One report is in flight at a time. Counts
// are absolute, so after any doubt the loop simply reports all of them again. While writes do not
// work, nobody is held back. Used by the loop's thread only.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "command/shared/subscriber_counts.h"
#include "server/client/cluster/scatter_gather.h"
#include "server/session/loop_context.h"
#include "server/writes/own_writes.h"

namespace kvorum::server {

class SubscriberReports {
 public:
  SubscriberReports(LoopContext& loop, OwnWrites& writes, ScatterGather& scatter_gather);

  // Not for watches, which get no messages. `limit` is that of the session's output.
  void count(const Subscription& subscription, bool added, const OutputBufferLimit& limit);
  // Call this at the end of every turn, with the reporters in the replicated state.
  void finish_turn(const std::vector<command::Reporter>& reporters);

 private:
  bool can_write() const;
  bool overdue() const;
  void begin_report();
  void send_counts();
  void logged(bool accepted);
  void end_part();
  void release(std::vector<SessionReference>& sessions);

  LoopContext& loop_;
  OwnWrites& writes_;
  ScatterGather& scatter_gather_;
  const command::Reporter self_;

  std::map<std::string, uint32_t> counts_;  // by topic; never 0
  // Otherwise the next report has all counts, and `changed_` is empty.
  bool registered_ = false;
  bool ever_reported_ = false;
  std::set<std::string> changed_;          // since the last report
  std::vector<SessionReference> waiting_;  // for the next report

  bool in_flight_ = false;
  bool failed_ = false;    // the last report
  size_t open_parts_ = 0;  // its writes with their query, and its flush
  size_t unanswered_writes_ = 0;
  Monotonic began_{0};                      // see LoopContext::request_time()
  std::vector<SessionReference> reported_;  // they wait for the report in flight
  // For those that also wait for the next report, by id: the output before their later change.
  std::map<uint64_t, size_t> covered_bytes_;
};

}  // namespace kvorum::server
