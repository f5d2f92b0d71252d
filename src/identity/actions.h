// What identity::Core is told about its node, and what it asks its host to do.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "identity/lineage.h"
#include "identity/questions.h"
#include "identity/takeover_plan.h"
#include "identity/takeover_request.h"
#include "raft/core.h"
#include "replica/members/admin_request.h"

namespace kvorum::identity {

struct Options {
  raft::Member self;                // as the other members see this node
  std::vector<std::string> listed;  // raft.join
  uint64_t random = 0;              // must differ at every start
  std::string folder = {};          // its path, for messages
  // The node has a secret or certificates, so it may be meant as a member of a larger cluster.
  bool has_credentials = false;
  bool read_only = false;  // its store is damaged, so it accepts no writes
  // Longer than the chosen node needs to restart for a takeover, during which it looks dead.
  std::chrono::seconds promise_lasts{120};
};

// What the data folder has at the start.
struct Stored {
  std::optional<Identity> identity = {};  // none: the folder is empty
  bool is_new = false;                    // this process has made the identity
  std::string stopped = {};               // see Save::File
  std::string promise = {};
  std::chrono::seconds promise_age{0};
};

// The rest of the node at one point in time. An empty node has only the clocks.
struct Facts {
  Monotonic now{0};
  UnixMillis wall_ms = 0;
  Standing standing = {};  // Core adds `cluster`, `restarts` and `previewed`
  raft::Index commit = {};
  raft::NodeId leader = {};
  std::string committed_lineage = {};     // of the newest committed configuration
  std::vector<raft::NodeId> silent = {};  // for a leader: the members that do not answer it
  FeatureLevel level = {};                // of the applied state
  bool clock_fits = true;                 // a new history could take its ids from the wall clock

  // Sets the fields that the Raft core knows.
  void take(const raft::CoreStatus& status) {
    standing.node = status.id;
    standing.last = status.last;
    standing.last_stamp = status.last_stamp;
    standing.applied = status.applied;
    standing.configuration = status.configuration;
    standing.candidacy = status.eligible ? Candidacy::kYes : Candidacy::kNo;
    commit = status.hard_state.commit;
    leader = status.leader;
    committed_lineage = status.committed_configuration.lineage;
    for (const raft::PeerStatus& peer : status.progress) {
      if (peer.id != status.id && !peer.recently_active) silent.push_back(peer.id);
    }
  }
};

// Whether a node that has passed the handshake may change the cluster. It may not if it has proved
// nothing, while clients need a user.
enum class Trust : uint8_t { kYes, kNo, kNotKnownYet };

// Pairs a request with its outcome. Whoever makes the request chooses the ticket.
using Ticket = uint64_t;

// The host reports the outcome of each of these three with Core::finished(), exactly once.
struct Ask {
  Ticket ticket = 0;
  std::string address;
  Words words;
};
struct Change {
  Ticket ticket = 0;
  replica::AdminRequest request;
};
// Replaces a file in the data folder, durably. Saves must keep their order.
struct Save {
  enum class File : uint8_t {
    kPromise,  // the last takeover that the node has promised to follow
    kPlan,     // the next start must call begin_new_cluster()
    kStopped,  // why the node must not run again
  };
  Ticket ticket = 0;
  File file = File::kPromise;
  std::string text;
};

// The outcome of Core::question() or Core::add_member().
struct Reply {
  Ticket ticket = 0;
  bool ok = false;
  std::string text;
};
// The outcome of Core::take_over().
struct Report {
  Ticket ticket = 0;
  Result<TakeoverReport> report;
};

// A core ends with at most one of these three.
// An empty node gets its identity: it joins `cluster`, or founds one.
struct Begin {
  std::optional<std::string> cluster;
};
// The node stops, stores `identity` if there is one, and starts again.
struct Restart {
  std::optional<Identity> identity = {};
};
struct Stop {
  std::string why;  // for the operator
};

using Action = std::variant<Ask, Change, Save, Reply, Report, Begin, Restart, Stop>;

}  // namespace kvorum::identity
