// What the commands of etcd's API do. A handler gets the command's argument, and either fills the
// responder or returns a fault. A write that returns a fault has changed nothing.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "command/etcd/responder.h"
#include "etcd/errors.h"

namespace kvorum::command::mvcc {

using Outcome = std::optional<etcd::Fault>;

// kv.cc
Outcome run_range(Reader& reader, const etcd::RangeRequest& request, Responder& out);
Outcome run_put(Writer& writer, const etcd::PutRequest& request, Responder& out);
Outcome run_delete(Writer& writer, const etcd::DeleteRequest& request, Responder& out);
Outcome run_read_txn(Reader& reader, const etcd::TxnRequest& request, Responder& out);
Outcome run_txn(Writer& writer, const etcd::TxnRequest& request, Responder& out);
Outcome run_compact(Writer& writer, const etcd::CompactRequest& request, Responder& out);

// range.cc. The request's revision must exist.
void respond_to_range(Reader& reader, const etcd::RangeRequest& request, Responder& out);

// lease_calls.cc
Outcome run_grant(Writer& writer, const etcd::GrantRequest& request, Responder& out);
Outcome run_revoke(Writer& writer, const etcd::LeaseRequest& request, Responder& out);
Outcome run_keep_alive(Writer& writer, const etcd::LeaseRequest& request, Responder& out);
Outcome run_time_to_live(Reader& reader, const etcd::TimeToLiveRequest& request, Responder& out);
Outcome run_leases(Reader& reader, const etcd::EmptyRequest& request, Responder& out);

// members.cc
Outcome run_announce(Writer& writer, const etcd::Announcement& own, Responder& out);
Outcome run_members(Reader& reader, const etcd::Announcement& own, Responder& out);

// changes.cc. These return the whole reply.
etcd::Checked<std::string> read_slice(Reader& reader, const etcd::SliceQuery& query);
etcd::Checked<std::string> read_changes(Reader& reader, const etcd::ChangesQuery& query);

}  // namespace kvorum::command::mvcc
