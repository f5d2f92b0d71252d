// The calls of etcd's service Lease.

#include <algorithm>

#include "command/etcd/access.h"
#include "command/etcd/handlers.h"
#include "state/mvcc/leases.h"

namespace kvorum::command::mvcc {

namespace lease_field = etcd::field::lease;

Outcome run_grant(Writer& writer, const etcd::GrantRequest& request, Responder& out) {
  Keyspace& keys = writer.body().keys();
  if (request.id != 0 && find_lease(keys, request.id)) return etcd::Fault::kLeaseExists;
  const Lease lease = grant_lease(keys, request.id, request.ttl_s);
  out.fields().number(lease_field::kId, lease.id).number(lease_field::kTtl, lease.ttl_s);
  return std::nullopt;
}

Outcome run_revoke(Writer& writer, const etcd::LeaseRequest& request, Responder&) {
  const std::optional<Lease> lease = find_lease(writer.body().keys(), request.id);
  if (!lease) return etcd::Fault::kLeaseNotFound;
  if (!may_use_leased_keys(writer, lease->id, acl::kMayWrite)) return etcd::Fault::kDenied;
  revoke_lease(writer, *lease);
  return std::nullopt;
}

// A lease that is due can still be renewed, because nobody has seen its keys go.
Outcome run_keep_alive(Writer& writer, const etcd::LeaseRequest& request, Responder& out) {
  Keyspace& keys = writer.body().keys();
  const std::optional<Lease> lease = find_lease(keys, request.id);
  if (lease && !may_share_lease(writer, lease->id)) return etcd::Fault::kDenied;
  if (lease) renew_lease(keys, *lease);
  out.fields()
      .number(lease_field::kId, request.id)
      .number(lease_field::kTtl, lease ? lease->ttl_s : 0);
  return std::nullopt;
}

Outcome run_time_to_live(Reader& reader, const etcd::TimeToLiveRequest& request, Responder& out) {
  Keyspace& keys = reader.body().keys();
  out.fields().number(lease_field::kId, request.id);
  const std::optional<Lease> lease = find_lease(keys, request.id);
  if (!lease) {
    out.fields().number(lease_field::kTtl, -1);
    return std::nullopt;
  }
  const UnixMillis left_ms = lease->deadline - std::min(lease->deadline, keys.now());
  out.fields()
      .number(lease_field::kTtl, static_cast<int64_t>(left_ms / 1000))
      .number(lease_field::kGrantedTtl, lease->ttl_s);
  if (!request.keys) return std::nullopt;
  if (!may_use_leased_keys(reader, lease->id, acl::kMayRead)) return etcd::Fault::kDenied;
  const Joined prefix = lease_key(lease->id);
  reader.body().for_each(kLeasedKeys, prefix, [&](std::string_view row, std::string_view) {
    if (!row.starts_with(prefix.view())) return false;
    out.fields().nested(lease_field::kKeys, row.substr(prefix.view().size()));
    return reader.visit_rows() && out.has_room();
  });
  return std::nullopt;
}

Outcome run_leases(Reader& reader, const etcd::EmptyRequest&, Responder& out) {
  namespace field = etcd::field::leases;
  reader.body().for_each(kLeases, {}, [&](std::string_view key, std::string_view) {
    const auto id = static_cast<int64_t>(get_u64_be(key.data()));
    out.fields()
        .begin_nested(field::kLeases, grpc::MessageWriter::number_size(field::kIdOfLease, id))
        .number(field::kIdOfLease, id);
    return reader.visit_rows() && out.has_room();
  });
  return std::nullopt;
}

}  // namespace kvorum::command::mvcc
