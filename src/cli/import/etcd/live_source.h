// LiveSource: copies a running etcd at one revision, and then applies its watch. Main thread only.
// Whenever the target's position names a revision, the target equals etcd at that revision.
#pragma once

#include <optional>

#include "cli/import/etcd/cluster.h"
#include "cli/import/etcd/mirror.h"
#include "cli/import/source.h"

namespace kvorum::import::etcd {

class LiveSource final : public Source {
 public:
  LiveSource(Cluster cluster, const SourceOptions& options)
      : cluster_(std::move(cluster)),
        versioned_(options.versioned),
        timeout_(options.timeout),
        once_(options.once),
        verifies_early_(versioned_ != nullptr && !once_ && !options.no_verify &&
                        !cluster_.has_prefix()) {}

  bool has_databases() const override { return false; }
  Status transfer(Target& target, Progress& progress, Report& report) override;
  Status verify(Target& target, Progress& progress, Report& report) override;
  Status finish(Target& target, Progress& progress, Report& report) override;

 private:
  // Stored as three decimal numbers with spaces between them.
  struct Position {
    static std::optional<Position> parse(const std::string& text);
    std::string text() const;
    // Fails if `head` cannot be a later state of the same cluster.
    Status check_precedes(const Head& head) const;

    uint64_t cluster_id = 0;
    int64_t revision = 0;
    uint64_t keys = 0;  // in etcd, at that revision
  };

  // Runs `pass` at the target's revision. If that is compacted, catches up and tries again.
  Status run_pass(Status (Mirror::*pass)(View&), Target& target, Progress& progress,
                  Report& report);
  Status copy(Mirror& mirror);
  Status verify_early(Mirror& mirror, Progress& progress);
  Status follow(Mirror& mirror, Progress& progress);
  Status catch_up(Mirror& mirror, Progress& progress);
  // Waits briefly for changes and commits them. True if the watch is connected and silent.
  Result<bool> step(Mirror& mirror, Progress& progress);
  Status apply(Page changes, Mirror& mirror);
  // Updates newest_revision_, and starts the watch if there is none.
  Status heartbeat();
  Status recover_watch(const Error& error, Progress& progress);
  Status skip_if_unchanged(int64_t revision);

  Cluster cluster_;
  VersionedTarget* versioned_;
  cli::Millis timeout_;
  bool once_;
  // Only the importer changes that database, and a watch of all keys skips no revision. So the keys
  // can be compared before the clients of etcd are stopped.
  bool verifies_early_;
  bool is_verified_ = false;  // at some revision, and every later revision has arrived
  bool is_following_ = false;
  std::optional<Position> position_;  // includes the changes that the mirror has queued
  int64_t newest_revision_ = 0;
  uint64_t changes_ = 0;
  cli::Deadline next_heartbeat_{};
  cli::Deadline abandon_watch_ = cli::kNever;
};

}  // namespace kvorum::import::etcd
