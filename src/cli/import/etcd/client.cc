#include "cli/import/etcd/client.h"

#include <algorithm>
#include <thread>

#include "grpc/message_view.h"
#include "grpc/protobuf.h"

namespace kvorum::import::etcd {

namespace {

constexpr std::string_view kCompactedText = "required revision has been compacted";
constexpr cli::Millis kFirstRoundTimeout{5000};
constexpr cli::Millis kRoundPause{200};

bool is_election(const Error& error) {
  return error.message.ends_with("no leader") || error.message.ends_with("leader changed");
}

}  // namespace

tl::unexpected<Error> compacted() {
  return fail("{}", kCompactedText);
}

bool is_compacted(const Error& error) {
  return error.message.ends_with(kCompactedText);
}

Client::Client(std::vector<net::Address> members, SourceOptions options)
    : members_(std::move(members)), options_(std::move(options)) {}

Result<Client::Messages> Client::call(std::string_view method, const Messages& requests) {
  const cli::Deadline give_up = cli::now() + options_.timeout;
  // The first round leaves a frozen member quickly. Later rounds allow for a slow cluster.
  for (cli::Millis timeout = kFirstRoundTimeout;; timeout *= 2) {
    timeout = std::min(timeout, options_.timeout);
    std::string errors;
    bool temporary = false;
    for (size_t tried = 0; tried < members_.size(); ++tried) {
      const cli::Deadline deadline = cli::now() + timeout;
      auto responses =
          connect(deadline).and_then([&] { return exchange(method, requests, deadline); });
      if (responses) ever_answered_ = true;
      if (responses || is_compacted(responses.error())) return responses;
      if (cli::now() >= deadline || is_election(responses.error())) temporary = true;
      errors += fmt::format("{}: {}; ", members_[current_].text(), responses.error().message);
      disconnect();
    }
    // If every member refuses the very first call, the options are probably wrong.
    if ((!ever_answered_ && !temporary) || cli::now() >= give_up) {
      return fail("cannot read from etcd: {}check its health, the URL and the credentials", errors);
    }
    std::this_thread::sleep_for(kRoundPause);
  }
}

Status Client::connect(cli::Deadline deadline) {
  if (channel_) return ok();
  using Failure = client::LoginFailure;
  const auto failure =
      options_.credentials->log_in([&](const client::Login& login) -> std::optional<Failure> {
        const Status status = try_login(login, deadline);
        if (status) return std::nullopt;
        const std::string& message = status.error().message;
        const bool refused = message.find("authentication failed") != std::string::npos;
        return Failure{message, refused ? Failure::Cause::kPassword : Failure::Cause::kOther};
      });
  return failure ? fail("{}", failure->message) : ok();
}

Status Client::try_login(const client::Login& login, cli::Deadline deadline) {
  channel_ = std::make_unique<Channel>();
  Status connected = channel_->connect(members_[current_], login.tls, deadline);
  if (!connected) return connected;
  if (login.user.empty()) return login.needs_reply ? channel_->await_greeting(deadline) : ok();
  std::string request;
  grpc::MessageWriter(request).bytes(1, login.user).bytes(2, login.password);
  const auto responses = exchange("Auth/Authenticate", {request}, deadline);
  if (!responses) return tl::unexpected(responses.error());
  const auto response = grpc::MessageView::parse(responses->front());
  if (!response) return tl::unexpected(response.error());
  channel_->set_token(response->bytes(2));
  return ok();
}

Result<Client::Messages> Client::exchange(std::string_view method, const Messages& requests,
                                          cli::Deadline deadline) {
  std::vector<Channel::CallId> calls;
  for (const std::string& request : requests) {
    calls.push_back(channel_->start(method, request, Channel::Kind::kUnary));
  }
  Messages responses;
  for (const Channel::CallId id : calls) {
    auto response = channel_->receive(id, deadline);
    if (!response) return tl::unexpected(response.error());
    if (!*response) return fail("the request timed out");
    responses.push_back(std::move(**response));
  }
  return responses;
}

void Client::start_watch(std::string_view request) {
  watch_ = channel_->start("Watch/Watch", request, Channel::Kind::kStreaming);
}

Result<std::optional<std::string>> Client::receive_watch(cli::Deadline deadline) {
  return channel_->receive(*watch_, deadline);
}

void Client::disconnect() {
  watch_.reset();
  channel_.reset();
  current_ = (current_ + 1) % members_.size();
}

}  // namespace kvorum::import::etcd
