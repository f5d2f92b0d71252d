#include "checks/grpc_health.h"

#include "grpc/message_view.h"
#include "grpc/protobuf.h"
#include "grpc/wire.h"

namespace kvorum::checks {

namespace {

constexpr unsigned kGrpcNotFound = 5;
constexpr unsigned kGrpcUnimplemented = 12;
constexpr int32_t kServing = 1;
constexpr std::string_view kServingNames[] = {"UNKNOWN", "SERVING", "NOT_SERVING",
                                              "SERVICE_UNKNOWN"};

std::optional<int32_t> serving_status(std::string_view body) {
  if (body.size() < grpc::Prefix::kBytes) return std::nullopt;
  const std::string_view message = body.substr(grpc::Prefix::kBytes);
  if (!body.starts_with(grpc::encode_prefix(message.size()))) return std::nullopt;
  const auto response = grpc::MessageView::parse(message);
  if (!response) return std::nullopt;
  return static_cast<int32_t>(response->number(1));
}

}  // namespace

std::string grpc_health_request(std::string_view service) {
  std::string message;
  grpc::MessageWriter(message).bytes(1, service);
  return grpc::encode_prefix(message.size()) + message;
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
