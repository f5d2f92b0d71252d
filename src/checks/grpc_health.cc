#include "checks/grpc_health.h"

#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

#include "base/bytes.h"

namespace kvorum::checks {

namespace {

constexpr size_t kGrpcPrefixBytes = 5;
constexpr unsigned kGrpcNotFound = 5;
constexpr unsigned kGrpcUnimplemented = 12;
constexpr int32_t kServing = 1;
constexpr std::string_view kServingNames[] = {"UNKNOWN", "SERVING", "NOT_SERVING",
                                              "SERVICE_UNKNOWN"};

std::string grpc_prefix(size_t message_bytes) {
  std::string prefix(kGrpcPrefixBytes, '\0');
  put_u32_be(&prefix[1], static_cast<uint32_t>(message_bytes));
  return prefix;
}

std::optional<int32_t> serving_status(std::string_view body) {
  if (body.size() < kGrpcPrefixBytes) return std::nullopt;
  const std::string_view message = body.substr(kGrpcPrefixBytes);
  if (!body.starts_with(grpc_prefix(message.size()))) return std::nullopt;
  int32_t status = 0;
  try {
    for (protozero::pbf_reader reader(message.data(), message.size()); reader.next();) {
      if (reader.tag() == 1 && reader.wire_type() == protozero::pbf_wire_type::varint) {
        status = reader.get_enum();
      } else {
        reader.skip();
      }
    }
  } catch (const protozero::exception&) {
    return std::nullopt;
  }
  return status;
}

}  // namespace

std::string grpc_health_request(std::string_view service) {
  std::string message;
  if (!service.empty())
    protozero::pbf_writer(message).add_string(1, service.data(), service.size());
  return grpc_prefix(message.size()) + message;
}

Status judge_grpc_health(std::optional<unsigned> code, std::string_view body) {
  if (!code) return fail("the reply is not gRPC");
  if (*code == kGrpcNotFound) return fail("the server does not know this service");
  if (*code == kGrpcUnimplemented) return fail("the server has no grpc.health.v1.Health service");
  if (*code != 0) return fail("the call failed with gRPC status {}", *code);
  const std::optional<int32_t> status = serving_status(body);
  if (!status) return fail("the reply is not a health status");
  if (*status == kServing) return ok();
  const auto index = static_cast<size_t>(*status);
  return fail("{}", kServingNames[index < std::size(kServingNames) ? index : 0]);
}

}  // namespace kvorum::checks
