#include "cli/import/etcd/channel.h"

#include <utility>
#include <vector>

#include "cli/printing.h"

namespace kvorum::import::etcd {

namespace {

constexpr cli::Millis kSendTimeout{10'000};

}  // namespace

Status Channel::connect(const net::Address& address, const client::Tls& tls,
                        cli::Deadline deadline) {
  const auto on_message = [this](CallId id, std::string_view message) {
    const auto found = calls_.find(id);
    if (found != calls_.end()) found->second.responses.emplace_back(message);
  };
  const auto on_end = [this](CallId id, const grpc::Status& status) {
    const auto found = calls_.find(id);
    if (found == calls_.end()) return;
    found->second.end =
        status.message.empty() ? "the call was aborted" : cli::printable(status.message);
  };
  client_.emplace(grpc::ClientOptions{address.text(), tls.context != nullptr, on_message, on_end});
  return transport_.connect(address, tls, deadline);
}

Status Channel::await_greeting(cli::Deadline deadline) {
  const Result<bool> received = exchange(deadline);
  if (!received) return tl::unexpected(received.error());
  return *received ? ok() : fail("the request timed out");
}

Channel::CallId Channel::start(std::string_view method, std::string_view request, Kind kind) {
  // Without this, a watch on a partitioned member would stay open and silent.
  std::vector<grpc::Header> metadata{{"hasleader", "true"}};
  if (!token_.empty()) metadata.push_back({"token", token_});
  using enum grpc::Client::Request;
  const CallId id = ++last_id_;
  const auto stream = client_->call(fmt::format("/etcdserverpb.{}", method), request, id,
                                    kind == Kind::kUnary ? kWhole : kOpen, metadata);
  Call& call = calls_[id];
  call.kind = kind;
  if (stream) {
    call.stream = *stream;
    client_->throttle(call.stream, true);
  } else {
    call.end = stream.error().message;
  }
  return id;
}

Result<std::optional<std::string>> Channel::receive(CallId id, cli::Deadline deadline) {
  Call& call = calls_.at(id);
  while (call.responses.empty()) {
    if (call.end) return fail("{}", *call.end);
    // Only the call that we wait for gets more credit, so the backlog of a watch stays in etcd.
    client_->throttle(call.stream, false);
    client_->throttle(call.stream, true);
    const Result<bool> received = exchange(deadline);
    if (!received) return tl::unexpected(received.error());
    if (!*received) return std::nullopt;
  }
  std::string response = std::move(call.responses.front());
  call.responses.pop_front();
  if (call.kind == Kind::kUnary) calls_.erase(id);
  return response;
}

Result<bool> Channel::exchange(cli::Deadline deadline) {
  std::string output;
  client_->take_output(output);
  const Status sent = transport_.write(output, cli::now() + kSendTimeout);
  if (!sent) return tl::unexpected(sent.error());
  const Result<std::string> input = transport_.read(deadline);
  if (!input) return tl::unexpected(input.error());
  if (Status used = client_->receive(*input); !used) return tl::unexpected(used.error());
  return !input->empty();
}

}  // namespace kvorum::import::etcd
