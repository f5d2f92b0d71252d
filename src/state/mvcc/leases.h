// The leases of the MVCC database. A lease's keys stay visible after its deadline, until due work
// removes them in one revision: the state at a revision must never change.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "etcd/import_steps.h"
#include "state/mvcc/writer.h"

namespace kvorum::command::mvcc {

inline constexpr int64_t kLeaseTtlMinSeconds = 2;

// It has a fixed size, so that a renewal needs no room on the disk.
//   lease = ttl_s:u64le deadline:u64le graced_term:u64le graced_terms:u8
struct Lease {
  int64_t id = 0;
  int64_t ttl_s = 0;
  UnixMillis deadline = 0;
  // Since its last renewal: the last term in which it got a grace, and in how many terms it did.
  uint64_t graced_term = 0;
  uint8_t graced_terms = 0;
};

std::optional<Lease> find_lease(Keyspace& keys, int64_t id);
// No lease may have this id. For 0, it chooses one.
Lease grant_lease(Keyspace& keys, int64_t id, int64_t ttl_s);
void renew_lease(Keyspace& keys, const Lease& lease);
// Also removes its keys.
void revoke_lease(Writer& writer, const Lease& lease);
// For an import. These leave the keys alone, and the lease need not exist.
void erase_lease(Keyspace& keys, int64_t id);
void import_lease(Keyspace& keys, const etcd::ImportedLease& lease);

// Does a piece of DueWork::kExpireLease, whose row and name are given. Returns about how many rows
// it has changed.
uint64_t expire_lease(Keyspace& keys, std::string_view row, std::string_view name);
// The grace after an outage: leases last for at least so long from now.
void extend_leases(Keyspace& keys, UnixMillis milliseconds);

}  // namespace kvorum::command::mvcc
