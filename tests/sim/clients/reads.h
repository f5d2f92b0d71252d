// Reads: checks that the reads of all clients are as new as their consistency level guarantees, in
// the world's time and not in that of any node.
#pragma once

#include <array>
#include <cstdint>
#include <map>

#include "raft/types.h"
#include "server/reads/local_reader.h"
#include "server/session/session.h"
#include "tests/sim/clients/writes.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

struct Read {
  Time asked = 0;
  raft::Index floor;  // applied by any node when the read was requested
  size_t counter = 0;
  uint64_t counter_floor = 0;
  bool must_succeed = false;
};

class Reads {
 public:
  explicit Reads(Simulation& simulation);

  // Returns a new random read, which the caller will send to `node`.
  Read draw(const Node& node);
  // Executes a read for `session`, which must be allowed to read now, and checks the result.
  void run(Node& node, const server::Session& session, server::LocalReader& reader,
           KnownUsers& users, const Read& read);
  void refused(const Node& node, const Read& read, std::string_view error);
  // From now on, every read at a member must succeed.
  void expect_success() { calm_ = true; }

  uint64_t served() const { return served_; }

 private:
  struct Seen {
    uint64_t incarnation = 0;
    raft::Index index;
    std::array<uint64_t, kCounters> counters{};
  };

  void check_order(const Node& node, const Read& read, raft::Index index, uint64_t counter);
  void check_staleness(const Node& node, const server::Session& session, raft::Index index);
  void check_lifetime(const Node& node, server::LocalReader& reader, const Read& read);

  Simulation& simulation_;
  World& world_;
  bool calm_ = false;
  std::map<raft::NodeId, Seen> seen_;
  uint64_t served_ = 0;
};

}  // namespace kvorum::sim
