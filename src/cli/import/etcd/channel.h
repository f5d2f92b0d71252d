// Channel: a gRPC connection to one etcd member, whose calls block until a deadline. After a
// failure, the channel must be destroyed. One thread at a time.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "cli/deadline.h"
#include "client/transport.h"
#include "grpc/client.h"

namespace kvorum::import::etcd {

class Channel {
 public:
  using CallId = uint64_t;
  enum class Kind : uint8_t { kUnary, kStreaming };

  Channel() = default;
  Channel(const Channel&) = delete;
  Channel& operator=(const Channel&) = delete;

  // This must come first.
  Status connect(const net::Address& address, const client::Tls& tls, cli::Deadline deadline);
  // Waits for the settings with which a member begins.
  Status await_greeting(cli::Deadline deadline);
  // Authenticates all later calls.
  void set_token(std::string_view token) { token_ = token; }

  // Queues a call, such as "KV/Range". The next receive() sends it, or reports why it cannot.
  CallId start(std::string_view method, std::string_view request, Kind kind);
  // The next response, or nothing if none arrives before the deadline. The failure of a call
  // contains etcd's message.
  Result<std::optional<std::string>> receive(CallId id, cli::Deadline deadline);

 private:
  struct Call {
    Kind kind = Kind::kUnary;
    grpc::Client::CallId stream = 0;
    std::deque<std::string> responses;
    std::optional<std::string> end;  // why no more responses will come
  };

  // Sends what is queued, and reads once. False if nothing arrives before the deadline.
  Result<bool> exchange(cli::Deadline deadline);

  client::Transport transport_;
  std::optional<grpc::Client> client_;
  std::string token_;
  std::map<CallId, Call> calls_;
  CallId last_id_ = 0;
};

}  // namespace kvorum::import::etcd
