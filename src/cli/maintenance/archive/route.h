// Route: the way to a moment of an archive, from a base backup along its strand's log. The strand
// must outlive it. Used by one thread.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/maintenance/archive/log_files.h"
#include "cli/maintenance/archive/moment.h"

namespace kvorum::maintenance::archive {

struct Starts {
  const Strand* strand = nullptr;
  std::vector<const Base*> bases;  // the best first; never empty
};

// Whether the head says that the log has the moment.
bool is_known_to_reach(const Strand& strand, const Moment& moment);

// The strand that has the moment, or else the one that ends closest before it. Fails if the archive
// begins later, or if several clusters have such a moment.
Result<Starts> find_starts(const std::vector<Strand>& strands, const Moment& moment);

class Route {
 public:
  // In a refusal, `flag` precedes each moment that can be reached.
  Route(const Strand& strand, const Base& base, const Moment& goal, std::string flag = "--until ")
      : strand_(strand),
        base_(base),
        goal_(goal),
        flag_(std::move(flag)),
        reader_(strand, base.backup.last) {}

  const Moment& goal() const { return goal_; }
  // The next entry, valid until the next call; nothing if the goal is reached. Whether an event is
  // reached, only the caller can know. Fails if the log ends before the goal.
  Result<std::optional<ArchivedEntry>> next();
  // After a failure: the refusal for the operator. `last` is the last event on the way, if known.
  tl::unexpected<Error> refusal(const Error& why, std::optional<EventId> last) const;
  // How much of the way lies behind this state.
  uint64_t percent(const storage::AppliedState& state) const;

 private:
  const Strand& strand_;
  const Base& base_;
  const Moment goal_;
  const std::string flag_;
  LogReader reader_;
  UnixMillis complete_to_ = 0;  // all entries up to this time were returned
};

}  // namespace kvorum::maintenance::archive
