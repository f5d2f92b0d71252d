// How a stopped member leaves its cluster and begins a new one with everything in its log: for a
// takeover, or for `kvorum force-new-cluster`. It can be interrupted at any step, and run again.
#pragma once

#include <span>
#include <string>

#include "identity/lineage.h"
#include "identity/takeover_plan.h"

namespace kvorum::identity {

struct LogEnd {
  raft::EntryId last;
  UnixMillis stamp = 0;
  raft::Configuration configuration;  // the newest, committed or not
  raft::Term term;                    // the highest that the member has seen
};
LogEnd end_of_log(const raft::SnapshotMeta& checkpoint, std::span<const raft::EntryPtr> entries,
                  raft::Term term);

// The member's data folder. Each step is durable when it returns.
class Survivor {
 public:
  virtual ~Survivor() = default;
  virtual Status save(const Identity& identity) = 0;
  // Executes the whole log, with the revisions that its clients saw, and then `last`. Returns the
  // id of the last event.
  virtual Result<EventId> execute_log(raft::EntryPtr last) = 0;
  // Lets the revision jump, sets the configuration, and drops the log.
  virtual Status begin_history(const raft::Configuration& configuration) = 0;
};

// Whether a plan that is found at the start has yet to be carried out.
bool is_due(const TakeoverPlan& plan, const Identity& identity);

enum class Origin : uint8_t {
  kTakeover,
  kForced,
  kForcedAfterGivingUp,  // another cluster has replaced the folder's, so this one looks for none
  kDetached,             // no descendant, but the beginning of a lineage
};
// `random_id` becomes the id of the cluster, unless an earlier attempt has chosen one.
Status begin_new_cluster(Survivor& survivor, Identity identity, const LogEnd& end,
                         const TakeoverPlan& plan, Origin origin, std::string random_id);

}  // namespace kvorum::identity
