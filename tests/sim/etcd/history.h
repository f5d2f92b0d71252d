// EtcdHistory: the revisions of etcd's keys. It takes only their changes from the first node that
// has them, and the model derives all else. EtcdClients checks that each revision has a cause.
#pragma once

#include <cstdint>
#include <deque>

#include "base/clock.h"
#include "tests/sim/etcd/model.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Node;

class EtcdHistory {
 public:
  struct Revision {
    EtcdChanges changes;
    EtcdKeys keys;  // after the changes
    // When it was first seen. Its own cluster time is not later than `stamp`.
    Time seen_at = 0;
    UnixMillis stamp = 0;
  };
  // The furthest that any node has come. Whatever begins later takes effect behind it.
  struct Position {
    int64_t revision = 1;
    int64_t floor = 0;
    UnixMillis stamp = 0;
  };

  explicit EtcdHistory(World& world) : world_(world), revisions_(1) {}

  void catch_up(Node& node);
  const Position& head() const { return head_; }
  // A revision that no node has is a violation.
  const Revision& at(int64_t revision) const;
  // A revision from just below the floor to just above the head, often the floor itself.
  int64_t draw_revision() const;

 private:
  World& world_;
  Position head_;
  std::deque<Revision> revisions_;  // from 1
};

}  // namespace kvorum::sim
