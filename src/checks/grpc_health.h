// The messages of gRPC's health service, grpc.health.v1.Health/Check. No I/O; any thread.
//
//   body     = 0x00 (not compressed), length (4 bytes, big-endian), Protocol Buffers message
//   request  = {1: the service's name}
//   response = {1: UNKNOWN 0 | SERVING 1 | NOT_SERVING 2 | SERVICE_UNKNOWN 3}
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace kvorum::checks {

inline constexpr std::string_view kGrpcHealthPath = "/grpc.health.v1.Health/Check";

// An empty name asks about the whole server.
std::string grpc_health_request(std::string_view service);

// Succeeds if the service is serving. `code` is the header or trailer grpc-status.
Status judge_grpc_health(std::optional<unsigned> code, std::string_view body);

}  // namespace kvorum::checks
