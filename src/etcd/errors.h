// The errors of etcd's API. Clients recognize them by their exact code and text. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "grpc/status.h"

namespace kvorum::etcd {

enum class Fault : uint8_t {
  kMalformed,
  kEmptyKey,
  kKeyNotFound,
  kValueProvided,
  kLeaseProvided,
  kInvalidSort,
  kTooManyOps,
  kDuplicateKey,
  kRequestTooLarge,
  kCompacted,
  kFutureRevision,
  kLeaseNotFound,
  kLeaseExists,
  kLeaseTooLong,
  kNoSpace,
  kTooManyRequests,
  kNoUser,
  kDenied,
  kNoLeader,
  kTimeout,
  kStopped,
  kNoAuth,
  kWrongPassword,
  kInvalidToken,
  kBadTransferee,
  // Not etcd's: it has met too many rows. The front end repeats a quick read as a long read.
  kTakesLong,
  kImporting,  // not etcd's either
};

template <class T>
using Checked = tl::expected<T, Fault>;

grpc::Status status_of(Fault fault);

// The error reply of a command, and the reverse.
std::string error_reply(Fault fault);
std::optional<Fault> fault_in(std::string_view error_reply);

}  // namespace kvorum::etcd
