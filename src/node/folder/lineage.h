// Lineage: what a cluster that was made by a takeover remembers of it.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "base/event_id.h"
#include "raft/types.h"

namespace kvorum::server {

struct Lineage {
  raft::Index begins_at;     // far above every index of the former cluster
  EventId last_id;           // the last event that was kept
  UnixMillis last_time = 0;  // the stamp of the last entry that was kept
  raft::NodeId founder;
  // The members of the former cluster that go on in this one, and those that were given up or
  // removed, now or recently.
  std::vector<raft::NodeId> kept;
  std::vector<raft::NodeId> given_up;

  //   text = begins_at " " last_id " " last_time " " founder {" +" kept} {" -" given_up}
  std::string text() const;
  static std::optional<Lineage> parse(std::string_view text);
};

}  // namespace kvorum::server
