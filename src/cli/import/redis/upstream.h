// Upstream: whether a source that is a replica has the writes of its master. Main thread only.
// A replica without its master answers as usual, so a comparison with it proves nothing. Its own
// link is not enough either: that stays up while it lags, and when a link further up has broken.
#pragma once

#include <optional>

#include "cli/import/redis/position.h"
#include "cli/import/redis/server.h"

namespace kvorum::import::redis {

inline constexpr std::string_view kSourceDetached = "the source is a replica without its master";

// Adds the consequence and the remedies.
tl::unexpected<Error> may_lack_writes(std::string_view reason);

class Upstream {
 public:
  // With `trusted`, only unrelated data fail a check.
  Upstream(Server& server, cli::Millis patience, bool trusted)
      : server_(server), patience_(patience), trusted_(trusted) {}

  // Call this first. `lineage` is kept up to date, so that the next run can make the same checks.
  void remember_in(Lineage& lineage) { lineage_ = &lineage; }
  // Asks the source, and remembers its master.
  Result<ReplicationState> look();
  // Waits until the source's own link is up.
  Status await_link(Progress& progress);
  // Waits until the source has what the first master of its chain has now.
  Status await_writes(Progress& progress);
  // Fails if the source's own link is down, or if it has loaded unrelated data since the last call.
  Status check_data();
  // Fails if any link of the chain is known to be down.
  Status check_chain();
  bool was_detached() const { return detached_; }
  bool was_replaced() const { return replaced_; }

 private:
  // The offset of the first master, or nothing if it cannot be asked. Fails if a link is down.
  Result<std::optional<uint64_t>> offset_of_master(ReplicationState state) const;
  Status check_former_master(const ReplicationState& promoted) const;

  Server& server_;
  cli::Millis patience_;
  bool trusted_;
  bool detached_ = false;
  bool replaced_ = false;
  Lineage* lineage_ = nullptr;
};

}  // namespace kvorum::import::redis
