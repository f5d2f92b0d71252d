#include "state/mvcc/leases.h"

#include <algorithm>
#include <string>

#include "base/splitmix64.h"
#include "state/collection/due_work.h"
#include "state/memory/portions.h"
#include "state/meter.h"

namespace kvorum::command::mvcc {

namespace {

constexpr UnixMillis kMillisPerSecond = 1000;
// A client whose member has failed needs about this long to renew through another one.
constexpr UnixMillis kLeaseGraceMinMs = 2000;
// However often leaders change, the lease of a dead client ends.
constexpr uint8_t kGracedTermsMax = 3;

Joined expiry_row(const Lease& lease) {
  return Joined(due_row(lease.deadline, DueWork::kExpireLease), lease_key(lease.id).view());
}

void store_lease(Keyspace& keys, const Lease& lease) {
  std::string row;
  ByteWriter writer(row);
  writer.u64_le(static_cast<uint64_t>(lease.ttl_s));
  writer.u64_le(lease.deadline);
  writer.u64_le(lease.graced_term);
  writer.u8(lease.graced_terms);
  Body(keys, kBody).put(kLeases, lease_key(lease.id), row);
  keys.put_element(expiry_row(lease), {});
}

void erase_rows_of(Keyspace& keys, const Lease& lease) {
  Body(keys, kBody).erase(kLeases, lease_key(lease.id));
  keys.erase_element(expiry_row(lease));
}

Lease fresh_lease(const Keyspace& keys, int64_t id, int64_t ttl_s) {
  return {id, ttl_s, keys.now() + static_cast<uint64_t>(ttl_s) * kMillisPerSecond};
}

// The time keeps a restored cluster from giving out the ids that the old one went on to use.
int64_t unused_lease_id(Keyspace& keys) {
  State state = State::read(keys.view());
  uint64_t time = keys.now();
  uint64_t random = splitmix64(time) ^ ++state.grants;
  Body(keys, kBody).put(kState, {}, state.encode());
  while (true) {
    const auto id = static_cast<int64_t>(splitmix64(random) >> 1);
    if (id != 0 && !find_lease(keys, id)) return id;
  }
}

}  // namespace

std::optional<Lease> find_lease(Keyspace& keys, int64_t id) {
  const std::optional<std::string_view> row = Body(keys, kBody).find(kLeases, lease_key(id));
  if (!row) return std::nullopt;
  ByteReader reader(*row);
  return Lease{id, static_cast<int64_t>(reader.u64_le()), reader.u64_le(), reader.u64_le(),
               reader.u8()};
}

Lease grant_lease(Keyspace& keys, int64_t id, int64_t ttl_s) {
  const Lease lease =
      fresh_lease(keys, id != 0 ? id : unused_lease_id(keys), std::max(ttl_s, kLeaseTtlMinSeconds));
  store_lease(keys, lease);
  if (Meter* meter = keys.script().meter) meter->note_purpose(Meter::Purpose::kAddition);
  return lease;
}

void renew_lease(Keyspace& keys, const Lease& lease) {
  keys.erase_element(expiry_row(lease));
  store_lease(keys, fresh_lease(keys, lease.id, lease.ttl_s));
}

void revoke_lease(Writer& writer, const Lease& lease) {
  writer.remove_leased_keys(lease.id);
  erase_rows_of(writer.body().keys(), lease);
}

void erase_lease(Keyspace& keys, int64_t id) {
  if (const std::optional<Lease> lease = find_lease(keys, id)) erase_rows_of(keys, *lease);
}

void import_lease(Keyspace& keys, const etcd::ImportedLease& lease) {
  erase_lease(keys, lease.id);
  store_lease(keys, {lease.id, std::max(lease.ttl_s, kLeaseTtlMinSeconds),
                     keys.now() + static_cast<uint64_t>(lease.left_s) * kMillisPerSecond});
}

uint64_t expire_lease(Keyspace& keys, std::string_view row, std::string_view name) {
  std::optional<Lease> lease = find_lease(keys, lease_in(name));
  if (!lease) {  // a damaged store has lost it
    keys.erase_element(row);
    return 1;
  }
  Writer writer(keys, Writer::Cause::kExpiry);
  if (writer.state().is_importing()) {  // nobody can renew it, and there must be no revision
    keys.erase_element(row);
    lease->deadline = keys.now() + kLeaseGraceMinMs;
    store_lease(keys, *lease);
    return 1;
  }
  const uint64_t keys_before = writer.state().keys;
  revoke_lease(writer, *lease);
  writer.finish();
  return 1 + keys_before - writer.state().keys;
}

void extend_leases(Keyspace& keys, UnixMillis milliseconds) {
  const UnixMillis until = keys.now() + std::max(milliseconds, kLeaseGraceMinMs);
  const uint64_t term = keys.view().applied_state().applied.term.value();
  const auto walk = [&](std::optional<std::string_view> after, const AddName& add) {
    for_each_due_row(keys.view(), DueWork::kExpireLease, after, until, add);
  };
  handle_in_portions(keys, kNoLimit, walk, [&](const std::string& row) {
    std::optional<Lease> lease = find_lease(keys, lease_in(name_of_due_work(row)));
    if (!lease) return true;
    if (std::exchange(lease->graced_term, term) != term) ++lease->graced_terms;
    if (lease->graced_terms > kGracedTermsMax) return true;
    keys.erase_element(row);
    lease->deadline = until;
    store_lease(keys, *lease);
    return true;
  });
}

}  // namespace kvorum::command::mvcc
