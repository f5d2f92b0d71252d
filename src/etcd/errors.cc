#include "etcd/errors.h"

#include <algorithm>

namespace kvorum::etcd {

namespace {

using grpc::Code;

struct FaultRow {
  Fault fault;
  Code code;
  std::string_view text;
};

constexpr FaultRow kFaults[] = {
    {Fault::kMalformed, Code::kInternal,
     "grpc: error unmarshalling request: it is not a protobuf message of this call"},
    {Fault::kEmptyKey, Code::kInvalidArgument, "etcdserver: key is not provided"},
    {Fault::kKeyNotFound, Code::kInvalidArgument, "etcdserver: key not found"},
    {Fault::kValueProvided, Code::kInvalidArgument, "etcdserver: value is provided"},
    {Fault::kLeaseProvided, Code::kInvalidArgument, "etcdserver: lease is provided"},
    {Fault::kInvalidSort, Code::kInvalidArgument, "etcdserver: invalid sort option"},
    {Fault::kTooManyOps, Code::kInvalidArgument, "etcdserver: too many operations in txn request"},
    {Fault::kDuplicateKey, Code::kInvalidArgument,
     "etcdserver: duplicate key given in txn request"},
    {Fault::kRequestTooLarge, Code::kInvalidArgument, "etcdserver: request is too large"},
    {Fault::kCompacted, Code::kOutOfRange,
     "etcdserver: mvcc: required revision has been compacted"},
    {Fault::kFutureRevision, Code::kOutOfRange,
     "etcdserver: mvcc: required revision is a future revision"},
    {Fault::kLeaseNotFound, Code::kNotFound, "etcdserver: requested lease not found"},
    {Fault::kLeaseExists, Code::kFailedPrecondition, "etcdserver: lease already exists"},
    {Fault::kLeaseTooLong, Code::kOutOfRange, "etcdserver: too large lease TTL"},
    {Fault::kNoSpace, Code::kResourceExhausted, "etcdserver: mvcc: database space exceeded"},
    {Fault::kTooManyRequests, Code::kResourceExhausted, "etcdserver: too many requests"},
    {Fault::kNoUser, Code::kInvalidArgument, "etcdserver: user name is empty"},
    {Fault::kDenied, Code::kPermissionDenied, "etcdserver: permission denied"},
    {Fault::kNoLeader, Code::kUnavailable, "etcdserver: no leader"},
    {Fault::kTimeout, Code::kUnavailable, "etcdserver: request timed out"},
    {Fault::kStopped, Code::kUnavailable, "etcdserver: server stopped"},
    {Fault::kNoAuth, Code::kFailedPrecondition, "etcdserver: authentication is not enabled"},
    {Fault::kWrongPassword, Code::kInvalidArgument,
     "etcdserver: authentication failed, invalid user ID or password"},
    {Fault::kInvalidToken, Code::kUnauthenticated, "etcdserver: invalid auth token"},
    {Fault::kBadTransferee, Code::kFailedPrecondition, "etcdserver: bad leader transferee"},
    {Fault::kTakesLong, Code::kResourceExhausted,
     "kvorum: the transaction reads the same keys too often; split it"},
    {Fault::kImporting, Code::kUnavailable,
     "kvorum: an import is unfinished; let 'kvorum import' finish, or send RAFT IMPORT ABANDON "
     "and wait until its keys are deleted"},
};

constexpr std::string_view kFaultWord = "ETCD ";

const FaultRow& row_of(Fault fault) {
  return *std::ranges::find(kFaults, fault, &FaultRow::fault);
}

}  // namespace

grpc::Status status_of(Fault fault) {
  return {row_of(fault).code, std::string(row_of(fault).text)};
}

std::string error_reply(Fault fault) {
  return std::string(kFaultWord).append(row_of(fault).text);
}

std::optional<Fault> fault_in(std::string_view error_reply) {
  if (!error_reply.starts_with(kFaultWord)) return std::nullopt;
  const FaultRow* row =
      std::ranges::find(kFaults, error_reply.substr(kFaultWord.size()), &FaultRow::text);
  return row == std::end(kFaults) ? std::nullopt : std::optional(row->fault);
}

}  // namespace kvorum::etcd
