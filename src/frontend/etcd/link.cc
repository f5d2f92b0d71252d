#include "frontend/etcd/link.h"

#include "etcd/errors.h"

namespace kvorum::etcd {

namespace {

// The text of an error reply without its first word.
grpc::Status with_own_text(grpc::Code code, std::string_view message) {
  return {code, "kvorum: " + std::string(message.substr(message.find(' ') + 1))};
}

}  // namespace

grpc::Status status_of(const client::Error& error) {
  using client::ErrorKind;
  using grpc::Code;
  const std::string_view message = error.message;
  if (const std::optional<Fault> fault = fault_in(message)) {
    return status_of(fault == Fault::kNoAuth ? Fault::kInvalidToken : *fault);
  }
  switch (error.kind) {
    case ErrorKind::kUnauthenticated:
      return status_of(Fault::kNoUser);
    case ErrorKind::kWrongPassword:
      return status_of(Fault::kInvalidToken);
    case ErrorKind::kDenied:
      return status_of(Fault::kDenied);
    case ErrorKind::kProtectedMode:
      if (message.find("Unix socket") != std::string_view::npos) {
        return with_own_text(Code::kPermissionDenied, message);
      }
      return {Code::kPermissionDenied,
              "kvorum: this node does not admit clients from other machines while the user default "
              "needs no password; require a login, or set server.protected_mode to no"};
    case ErrorKind::kOutOfSpace:
      return status_of(Fault::kNoSpace);
    case ErrorKind::kTooManyClients:
      return status_of(Fault::kTooManyRequests);
    case ErrorKind::kUncertain:
    case ErrorKind::kNodeFailed:
      return status_of(Fault::kTimeout);
    case ErrorKind::kReplyTooLong:
    case ErrorKind::kReplyTooComplex:
      return {Code::kResourceExhausted, "kvorum: the response is too large; ask for less at once"};
    default:
      break;
  }
  if (message.starts_with("CLUSTERDOWN ")) return status_of(Fault::kNoLeader);
  if (message.starts_with("DAMAGED ")) return with_own_text(Code::kDataLoss, message);
  if (message.starts_with("ERR value exceeds")) return status_of(Fault::kRequestTooLarge);
  const bool lacks_memory = message.find("server.max_pending_bytes") != std::string_view::npos;
  return with_own_text(lacks_memory ? Code::kResourceExhausted : Code::kUnavailable, message);
}

}  // namespace kvorum::etcd
