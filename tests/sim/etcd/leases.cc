#include "tests/sim/etcd/leases.h"

#include <algorithm>

#include "state/mvcc/leases.h"
#include "tests/sim/cluster/node.h"

namespace kvorum::sim {

namespace {

constexpr size_t kLeasesInUse = 4;
constexpr Time kLeaseWantedMax = 5 * kSecond;
constexpr UnixMillis kLeaseTtlMs = EtcdLeases::kTtlSeconds * 1000;
constexpr UnixMillis kLeaseOverdueMaxMs = 1500;

}  // namespace

int64_t EtcdLeases::draw() const {
  if (granted_.empty()) return 0;
  return granted_[granted_.size() - 1 - world_.random(std::min(granted_.size(), kLeasesInUse))];
}

void EtcdLeases::granted(int64_t id, const EtcdHistory::Position& sent) {
  granted_.push_back(id);
  leases_[id].wanted_until = world_.now() + world_.random(kLeaseWantedMax);
  renewed(id, sent);
}

void EtcdLeases::renewed(int64_t id, const EtcdHistory::Position& sent) {
  Known& lease = leases_.at(id);
  lease.deadline_min = std::max(lease.deadline_min, sent.stamp + kLeaseTtlMs);
}

void EtcdLeases::seen_alive(int64_t id, bool had_ended) const {
  if (had_ended) world_.violated("etcd's lease {} has returned", id);
}

void EtcdLeases::seen_ended(int64_t id, int64_t revision) {
  Known& lease = leases_.at(id);
  lease.has_ended = true;
  if (const UnixMillis now = history_.head().stamp;
      !lease.may_be_revoked && now < lease.deadline_min) {
    world_.violated("etcd's lease {} has ended {} ms early", id, lease.deadline_min - now);
  }
  if (!removal_of(id, revision).empty()) {
    world_.violated("etcd's lease {} has ended, but has keys at revision {}", id, revision);
  }
}

EtcdChanges EtcdLeases::removal_of(int64_t id, int64_t revision) const {
  EtcdChanges changes;
  for (const auto& [key, entry] : history_.at(revision).keys) {
    if (entry.lease == id) changes.push_back({key});
  }
  return changes;
}

bool EtcdLeases::ends_with(int64_t revision) const {
  const EtcdHistory::Revision& end = history_.at(revision);
  const EtcdKeys& before = history_.at(revision - 1).keys;
  const auto first = before.find(end.changes[0].key);
  if (first == before.end() || first->second.lease == 0) return false;
  const int64_t id = first->second.lease;
  const Known& lease = leases_.at(id);
  if (end.changes != removal_of(id, revision - 1)) return false;
  for (int64_t later = revision; later <= history_.head().revision; ++later) {
    if (std::ranges::count(history_.at(later).changes, id, &EtcdChange::lease) > 0) return false;
  }
  return lease.may_be_revoked || end.stamp >= lease.deadline_min;
}

// With the simulation's grace, no deadline is further away than the TTL.
void EtcdLeases::check_final_state(Node& leader) {
  const std::unique_ptr<storage::Reader> store = leader.store().new_long_reader();
  storage::View& view = store->begin();
  const UnixMillis now = view.applied_state().stamp;
  command::Keyspace keys(view, now, 0);
  std::map<int64_t, UnixMillis> deadlines;
  for (const int64_t id : granted_) {
    if (const auto lease = command::mvcc::find_lease(keys, id)) deadlines[id] = lease->deadline;
  }
  store->end();
  for (const int64_t id : granted_) {
    if (!deadlines.contains(id)) seen_ended(id, history_.head().revision);
  }
  for (const auto& [id, deadline] : deadlines) {
    seen_alive(id, has_ended(id));
    if (deadline + kLeaseOverdueMaxMs < now || deadline > now + kLeaseTtlMs) {
      world_.violated("etcd's lease {} ends at {}, and it is {}", id, deadline, now);
    }
  }
}

}  // namespace kvorum::sim
