// BaseSchedule: takes the base backups of one strand when they are due, on a thread of its own, so
// that the log is archived meanwhile. Its functions are for the thread that created it.
#pragma once

#include <atomic>
#include <thread>
#include <vector>

#include "cli/maintenance/archive/archiver.h"
#include "cli/maintenance/archive/layout.h"
#include "cli/maintenance/archive/node_watch.h"

namespace kvorum::maintenance::archive {

class BaseSchedule {
 public:
  // The plan, the links and the watch must outlive it. Nobody else may use the links meanwhile.
  BaseSchedule(const ArchivePlan& plan, const Strand& strand, std::vector<NodeLink>& links,
               const NodeWatch& nodes);

  // Whether the strand can be restored.
  bool has_base() const { return has_base_.load(); }
  // Whether a base backup was added since the last call.
  bool take_news() { return news_.exchange(false); }

 private:
  void run(cli::Deadline due, const std::stop_token& stop);
  Status take_one(size_t attempt, const std::stop_token& stop);

  const ArchivePlan& plan_;
  const fs::path folder_;
  const std::string cluster_;
  std::vector<NodeLink>& links_;
  const NodeWatch& nodes_;
  std::atomic<bool> has_base_;
  std::atomic<bool> news_{false};
  std::jthread thread_;
};

}  // namespace kvorum::maintenance::archive
