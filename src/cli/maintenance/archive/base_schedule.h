// BaseSchedule: takes the base backups of one strand when they are due, or when an inspection
// finds damage. It has a thread of its own, so that the log is archived meanwhile. Its functions
// are for the thread that created it.
#pragma once

#include <atomic>
#include <thread>
#include <vector>

#include "cli/maintenance/archive/archiver.h"
#include "cli/maintenance/archive/inspector.h"
#include "cli/maintenance/archive/layout.h"
#include "cli/maintenance/archive/node_watch.h"

namespace kvorum::maintenance::archive {

class BaseSchedule {
 public:
  // All but the strand must outlive it. Nobody else may use the links or the inspector meanwhile.
  BaseSchedule(const ArchivePlan& plan, const Strand& strand, std::vector<NodeLink>& links,
               NodeWatch& nodes, Inspector& inspector);

  // Whether the end of the strand can be restored.
  bool restores_end() const { return restores_end_.load(); }
  // Whether the archive must continue in a new strand.
  bool log_is_broken() const { return log_is_broken_.load(); }
  // Whether a base backup was added since the last call.
  bool take_news() { return news_.exchange(false); }

 private:
  void run(cli::Deadline due, const std::stop_token& stop);
  Status take_one(size_t attempt, const std::stop_token& stop);
  Findings inspect(const std::stop_token& stop);

  const ArchivePlan& plan_;
  const fs::path folder_;
  const std::string cluster_;
  std::vector<NodeLink>& links_;
  NodeWatch& nodes_;
  Inspector& inspector_;
  cli::Deadline inspection_due_{0};
  bool needs_base_ = false;  // before the next one is due
  std::atomic<bool> restores_end_;
  std::atomic<bool> log_is_broken_{false};
  std::atomic<bool> news_{false};
  std::jthread thread_;
};

}  // namespace kvorum::maintenance::archive
