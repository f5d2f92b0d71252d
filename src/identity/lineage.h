// Who a node is, and which clusters its cluster descends from. A takeover or force-new-cluster
// makes a descendant. A restored or detached cluster begins a lineage of its own, so that it can
// run beside the original.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/checked_lines.h"
#include "base/clock.h"
#include "base/event_id.h"
#include "raft/types.h"

namespace kvorum::identity {

// What a cluster remembers of the takeover that made it.
struct TakeoverRecord {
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
  // Ignores words that follow.
  static std::optional<TakeoverRecord> parse(std::string_view text);
};

struct Lineage {
  std::string cluster;
  std::vector<std::string> ancestors = {};  // the first one and the latest ones, oldest first
  // When an operator asked for this cluster. 0 if it has no ancestor, if its folder had been told
  // to stop, or if the version that made it noted no time; it then displaces no cluster.
  UnixMillis decided_at = 0;
  std::optional<TakeoverRecord> takeover = {};
  raft::NodeId forced_on = {};  // the node, if force-new-cluster has made the cluster

  bool descends_from(std::string_view other) const;
  bool is_related_to(const Lineage& other) const;
  // The node that has begun the cluster with its data; kNoNode if that is unknown.
  raft::NodeId founder() const { return takeover ? takeover->founder : forced_on; }
  Lineage descendant(std::string new_cluster, UnixMillis decided) const;

  // Named lines: cluster, former (the last ancestor), earlier (the others), lineage (the takeover),
  // decided and forced.
  std::string lines() const;
  static std::optional<Lineage> from_lines(NamedValues values);
  // The same with ";" for each line end, for configurations and questions.
  std::string text() const;
  static std::optional<Lineage> parse(std::string text);
};

// The content of the file `identity`.
struct Identity {
  raft::NodeId node;
  // Has no ancestors if the node joined after the last takeover: see known_lineage().
  Lineage lineage;
  bool joined = false;      // the node was created to join a cluster, not to found one
  bool unfinished = false;  // it is leaving its former cluster, and must not run
  bool detached = false;    // force-new-cluster --detached has made its cluster
};

// Prefers the replicated lineage. A node that has just followed a takeover lacks it, and so does a
// cluster below its feature level.
Lineage known_lineage(const Identity& identity, const raft::Configuration& configuration);

// What a member of the former cluster is told if it is one of the new cluster too.
struct Invitation {
  std::string cluster;
  TakeoverRecord takeover;
  UnixMillis decided_at = 0;
  bool established = false;  // the cluster has committed an entry

  std::string text() const;
  static std::optional<Invitation> parse(std::string_view text);
};

}  // namespace kvorum::identity
