// How a gRPC call ends.
#pragma once

#include <cstdint>
#include <string>

namespace kvorum::grpc {

// The numbers are those of the protocol.
enum class Code : uint8_t {
  kOk = 0,
  kCancelled = 1,
  kUnknown = 2,
  kInvalidArgument = 3,
  kDeadlineExceeded = 4,
  kNotFound = 5,
  kPermissionDenied = 7,
  kResourceExhausted = 8,
  kFailedPrecondition = 9,
  kOutOfRange = 11,
  kUnimplemented = 12,
  kInternal = 13,
  kUnavailable = 14,
  kDataLoss = 15,
  kUnauthenticated = 16,
};

struct Status {
  Code code = Code::kOk;
  std::string message = {};

  bool ok() const { return code == Code::kOk; }
};

}  // namespace kvorum::grpc
