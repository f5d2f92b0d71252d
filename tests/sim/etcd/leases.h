// EtcdLeases: what the clients know about their leases. Times are the cluster's, so that wrong
// clocks do not matter. Each lease has an id of its own, and the same TTL.
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "tests/sim/etcd/history.h"

namespace kvorum::sim {

class EtcdLeases {
 public:
  static constexpr int64_t kTtlSeconds = 2;

  EtcdLeases(World& world, const EtcdHistory& history) : world_(world), history_(history) {}

  int64_t new_id() { return ++last_id_; }
  // One of the newest granted leases, which may have ended. 0 if there is none.
  int64_t draw() const;
  // Whether its owner still renews it.
  bool is_wanted(int64_t id) const { return world_.now() < leases_.at(id).wanted_until; }

  // The outcomes of requests. `sent` is the head of the history when the request was sent, and
  // `had_ended` is what has_ended() returned then.
  void granted(int64_t id, const EtcdHistory::Position& sent);
  void renewed(int64_t id, const EtcdHistory::Position& sent);
  void seen_alive(int64_t id, bool had_ended) const;
  // It has ended at or before `revision`.
  void seen_ended(int64_t id, int64_t revision);
  bool has_ended(int64_t id) const { return id != 0 && leases_.at(id).has_ended; }
  void revoking(int64_t id) { leases_.at(id).may_be_revoked = true; }

  // Whether the revision is the end of a lease: it removes all its keys at once, and not too early.
  bool ends_with(int64_t revision) const;
  // No lease is overdue, and none has ended too early or left keys behind.
  void check_final_state(Node& leader);

 private:
  struct Known {
    UnixMillis deadline_min = 0;
    Time wanted_until = 0;
    bool may_be_revoked = false;
    bool has_ended = false;
  };

  EtcdChanges removal_of(int64_t id, int64_t revision) const;

  World& world_;
  const EtcdHistory& history_;
  int64_t last_id_ = 0;
  std::map<int64_t, Known> leases_;
  std::vector<int64_t> granted_;
};

}  // namespace kvorum::sim
