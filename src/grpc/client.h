// Client: the calls of one gRPC connection. It has no socket: its owner passes on what was
// received, and sends what comes out. One thread at a time. The callbacks run within receive() and
// take_output(), and may use every other function.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/result.h"
#include "grpc/session.h"
#include "grpc/status.h"

namespace kvorum::grpc {

struct ClientOptions {
  std::string authority;
  bool is_encrypted = false;
  // `tag` is the caller's name for a call. `message` is valid until the return.
  std::function<void(uint64_t tag, std::string_view message)> on_message;
  // The last word about a call, unless it was cancelled or the connection ends first.
  std::function<void(uint64_t tag, const Status& status)> on_end;
};

class Client {
 public:
  using CallId = int32_t;
  // Whether more messages may follow the first.
  enum class Request : uint8_t { kWhole, kOpen };

  // What the server may send on a call that is throttled.
  static constexpr size_t kWindowBytes = size_t{1} << 20;
  static constexpr size_t kMessageBytesMax = size_t{1} << 31;  // etcd's own limit

  explicit Client(ClientOptions options);
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Begins a call to a method such as "/etcdserverpb.KV/Range". Any number may be open.
  Result<CallId> call(std::string_view method, std::string_view message, uint64_t tag,
                      Request request = Request::kWhole, std::span<const Header> metadata = {});
  // These four do nothing if the call has ended. The first two need an open request.
  void send(CallId id, std::string_view message);
  void end_request(CallId id);
  void cancel(CallId id);
  // While throttled, the server gets no more credit for the call, so the backlog stays with it.
  void throttle(CallId id, bool throttled);

  // After a failure, the client must be destroyed.
  kvorum::Status receive(std::string_view input) { return session_.receive(input); }
  // Appends what is to be sent by now.
  void take_output(std::string& out) { session_.take_output(out); }

 private:
  class OpenCall;

  OpenCall* find(CallId id);

  const ClientOptions options_;
  std::unordered_map<CallId, std::unique_ptr<OpenCall>> calls_;
  Session session_{kWindowBytes};
};

}  // namespace kvorum::grpc
