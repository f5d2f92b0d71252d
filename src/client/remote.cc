#include "client/remote.h"

#include <algorithm>

#include "resp/request_writer.h"

namespace kvorum::client {

namespace {

constexpr Millis kPauseBetweenCalls{100};

tl::unexpected<Error> not_connected() {
  return tl::unexpected(Error{{"not connected to a node"}, ErrorKind::kNodeFailed});
}

}  // namespace

Expected<void> Remote::connect_to_own_node() {
  Result<net::Fd> socket = connector_();
  if (!socket) return tl::unexpected(Error{socket.error(), ErrorKind::kRejected});
  transport_ = std::make_unique<Transport>();
  transport_->adopt(std::move(*socket));
  parser_ = std::make_unique<resp::ReplyParser>();
  return {};
}

Expected<void> Remote::connect(Deadline deadline) {
  if (transport_) return {};
  if (connector_) return connect_to_own_node();
  Error all{{}, ErrorKind::kNodeFailed};
  for (size_t tried = 0; tried < nodes_.size(); ++tried) {
    const Expected<void> connected = connect_to_current(std::min(deadline, now() + timeout_));
    if (connected) return {};
    if (connected.error().kind == ErrorKind::kRejected) all.kind = ErrorKind::kRejected;
    all.message.append(tried == 0 ? "" : "; ").append(connected.error().message);
    if (now() >= deadline) break;
  }
  return tl::unexpected(std::move(all));
}

Expected<void> Remote::connect_to_current(Deadline deadline) {
  const auto failure = credentials_->log_in([&, node = current_](const Login& login) {
    current_ = node;  // a failed attempt has moved on
    return try_login(login, deadline);
  });
  if (failure) {
    const bool may_pass = failure->cause == LoginFailure::Cause::kOther ||
                          failure->cause == LoginFailure::Cause::kNoReply ||
                          credentials_->may_recover_from(failure->cause);
    return tl::unexpected(
        Error{{failure->message}, may_pass ? ErrorKind::kNodeFailed : ErrorKind::kRejected});
  }
  if (db_ == 0) return {};
  const auto reply = exchange({"SELECT", std::to_string(db_)}, deadline);
  if (reply) return {};
  if (!reply.error().is_reply()) return tl::unexpected(reply.error());
  return abandon_node(reply.error().message, Written::kNothing, ErrorKind::kRejected);
}

std::optional<LoginFailure> Remote::try_login(const Login& login, Deadline deadline) {
  using Cause = LoginFailure::Cause;
  login_ = login;
  transport_ = std::make_unique<Transport>();
  parser_ = std::make_unique<resp::ReplyParser>();
  if (const Status opened = transport_->connect(nodes_[current_], login.tls, deadline); !opened) {
    const Cause cause =
        transport_->certificate_invalid() ? Cause::kServerCertificate : Cause::kOther;
    return LoginFailure{abandon_node(opened.error().message).value().message, cause};
  }
  if (!login.needs_auth() && !login.needs_reply) return std::nullopt;
  const Request auth{"AUTH", login.user.empty() ? "default" : login.user, login.password};
  const auto reply = exchange(login.needs_auth() ? auth : Request{"PING"}, deadline);
  if (!reply && !reply.error().is_reply()) {
    return LoginFailure{reply.error().message, now() < deadline ? Cause::kOther : Cause::kNoReply};
  }
  if (reply || !login.needs_auth()) return std::nullopt;
  return LoginFailure{abandon_node(reply.error().message).value().message, Cause::kPassword};
}

void Remote::disconnect() {
  if (transport_) current_ = (current_ + 1) % nodes_.size();
  transport_.reset();
}

tl::unexpected<Error> Remote::abandon_node(const std::string& message, Written written,
                                           ErrorKind kind) {
  Error error{{fmt::format("{}: {}", nodes_[current_].text(), message)}, kind, written};
  disconnect();
  return tl::unexpected(std::move(error));
}

Expected<resp::Value> Remote::call(const Request& request, Deadline deadline) {
  if (const auto connected = connect(deadline); !connected) {
    return tl::unexpected(connected.error());
  }
  return exchange(request, std::min(deadline, now() + timeout_));
}

Expected<resp::Value> Remote::call_with_retries(const Request& request, Deadline deadline) {
  while (true) {
    auto reply = call(request, deadline);
    const Deadline again = now() + kPauseBetweenCalls;
    if (reply || reply.error().kind != ErrorKind::kNodeFailed || again >= deadline) return reply;
    wait_readable({}, again);
  }
}

Expected<resp::Value> Remote::exchange(const Request& request, Deadline deadline) {
  if (const auto sent = send(request, deadline); !sent) return tl::unexpected(sent.error());
  auto reply = receive(deadline);
  if (!reply) return tl::unexpected(reply.error());
  if (!*reply) return abandon_node("no reply in time");
  if (!(*reply)->is_error()) return std::move(**reply);
  Error error = classify((*reply)->text);
  if (error.is_temporary() || error.kind == ErrorKind::kTooManyClients) {
    return abandon_node(error.message, error.written);
  }
  return tl::unexpected(std::move(error));
}

Expected<void> Remote::send(const Request& request, Deadline deadline) {
  return send_encoded(resp::encode_request(request), deadline);
}

Expected<void> Remote::send_encoded(std::string_view requests, Deadline deadline) {
  if (!transport_) return not_connected();
  const Status written = transport_->write(requests, std::min(deadline, now() + timeout_));
  if (!written) return abandon_node(written.error().message);
  return {};
}

Expected<std::optional<resp::Value>> Remote::receive(Deadline deadline) {
  if (!transport_) return not_connected();
  while (true) {
    auto reply = parser_->next();
    if (!reply) return abandon_node(reply.error().message);
    if (*reply) return std::move(*reply);
    const auto bytes = transport_->read(deadline);
    if (!bytes) return abandon_node(bytes.error().message);
    if (bytes->empty()) return std::nullopt;
    parser_->feed(*bytes);
  }
}

}  // namespace kvorum::client
