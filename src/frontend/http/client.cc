#include "frontend/http/client.h"

#include <openssl/crypto.h>

#include <algorithm>
#include <utility>

#include "base/letter_case.h"
#include "frontend/http/cross_site.h"
#include "frontend/http/request_text.h"

namespace kvorum::http {

namespace {

constexpr const char* kEventStream = "text/event-stream";
constexpr const char* kChallenge = R"(Basic realm="kvorum", charset="UTF-8")";
constexpr const char* kContentPolicy =
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; "
    "img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

constexpr size_t kReplyBytesMax = 8 << 20;
constexpr resp::ReplyLimits kReplyLimits{.values_max = 1 << 18};

int status_of(client::ErrorKind kind, int otherwise) {
  using enum client::ErrorKind;
  constexpr std::pair<client::ErrorKind, int> kStatuses[] = {
      {kUnauthenticated, 401}, {kWrongPassword, 401}, {kDenied, 403},      {kProtectedMode, 403},
      {kCompacted, 410},       {kLoading, 503},       {kUnavailable, 503}, {kDiscarded, 503},
      {kUncertain, 504},       {kOutOfSpace, 507}};
  for (const auto& [listed, status] : kStatuses) {
    if (listed == kind) return status;
  }
  return otherwise;
}

}  // namespace

Client::Client(net::EventLoop& loop, net::HttpConnection& connection, Backend& backend,
               std::span<const std::string> hosts)
    : connection_(connection),
      backend_(backend),
      hosts_(hosts),
      link_(loop, *this, kReplyLimits),
      timer_(loop, [this] { std::exchange(on_timeout_, nullptr)(); }) {}

void Client::call(const std::vector<Command>& commands, client::LocalLink::OnValue on_reply) {
  const bool writes =
      std::ranges::any_of(commands, [&](const Command& one) { return backend_.may_write(one); });
  link_.call(commands, std::move(on_reply), writes ? SIZE_MAX : kReplyBytesMax);
}

// Growth is reported when the link has been read, because a report may close the connection.
void Client::note_collected(size_t bytes) {
  if (bytes < std::exchange(collected_bytes_, bytes)) connection_.count_memory();
}

void Client::connect_link(net::Fd socket) {
  accepted_authorization_.reset();
  backend_.accept(std::move(socket), connection_.endpoints());
}

void Client::on_link_lost(const client::Error& error) {
  // The node ends a link whose credentials have lapsed. A new login tells whether that was why.
  const std::optional<std::string> authorization = std::exchange(authorization_to_recheck_, {});
  if (authorization && !streaming_ && error.kind == client::ErrorKind::kNodeFailed) {
    cancel_timeout();
    return log_in(*authorization, [this, message = error.message] { refuse(502, message); });
  }
  if (error.kind == client::ErrorKind::kNodeFailed) return refuse(502, error.message);
  refuse(502, error.kind == client::ErrorKind::kReplyTooLong
                  ? "ERR the replies are too long for HTTP; ask for less"
                  : "ERR a reply is too complex for HTTP; ask for less");
}

const Route* Client::choose_route(const net::HttpRequest& request) {
  authorization_to_recheck_ = request.header("authorization");
  writes_ = request.method == "PUT" || request.method == "DELETE";
  // The dashboard has its own form, and a browser would add its prompt.
  challenges_ = !request.path.starts_with("/api/");
  const Route* route = find_route(request.path);
  accepts_events_ = route != nullptr && route->streams &&
                    lower_case(request.header("accept")).find(kEventStream) != std::string::npos;
  if (route == nullptr) {
    refuse(404, "ERR no such route");
    return nullptr;
  }
  // The site that a link is on cannot read or operate the page that the link opens.
  const bool follows_link =
      route->access != Access::kLogin && request.header("sec-fetch-dest") == "document";
  if (route->access != Access::kAnyHost && !is_own_host(request.header("host"), hosts_)) {
    refuse(403, "ERR unknown host name; add it to http.hosts, or use an IP address");
  } else if (is_cross_site(request) && !follows_link) {
    refuse(403, "ERR requests from other web sites are not allowed");
  } else if (std::string_view(route->methods).find(request.method) == std::string_view::npos) {
    add_header("Allow", route->methods);
    refuse(405, fmt::format("ERR wrong method; use {}", route->methods));
  } else if (route->access == Access::kLogin && !connection_.refusal().empty()) {
    refuse(403, fmt::format("DENIED {}", connection_.refusal()));
  } else {
    return route;
  }
  return nullptr;
}

// The complete request logs in again, because the user may change while the body arrives.
void Client::on_upload(const net::HttpRequest& head) {
  using Body = net::HttpConnection::Body;
  const Route* route = choose_route(head);
  if (route == nullptr) return;
  if (route->access != Access::kLogin) return connection_.read_body(Body::kDiscard);
  log_in(head.header("authorization"), [this] { connection_.read_body(Body::kKeep); });
}

void Client::on_request(net::HttpRequest request) {
  const Route* route = choose_route(request);
  if (route == nullptr) return;
  if (route->access != Access::kLogin) return route->serve(*this, request);
  const std::string authorization(request.header("authorization"));
  // What follows a refused login runs as the default user. For a read that does no harm, because
  // the refusal closes the link first.
  if (route->relays && !writes_ && was_accepted(authorization) && connection_.take_place()) {
    log_in(authorization, [] {});
    if (link_.is_open()) route->serve(*this, request);
    return;
  }
  log_in(authorization, [this, route, kept = std::move(request)] {
    accepted_authorization_ = kept.header("authorization");
    if (!route->streams) authorization_to_recheck_.reset();
    if (connection_.take_place()) return route->serve(*this, kept);
    refuse(503, "TRYAGAIN all of http.max_connections are busy; try again, or raise it");
  });
}

// A refusal closes the link.
bool Client::was_accepted(std::string_view authorization) const {
  const std::optional<std::string>& known = accepted_authorization_;
  return link_.is_open() && known && known->size() == authorization.size() &&
         CRYPTO_memcmp(known->data(), authorization.data(), known->size()) == 0;
}

// Every request starts afresh, because a proxy may send those of several users on one connection.
void Client::log_in(std::string_view authorization, std::function<void()> then) {
  Command hello{"HELLO", "3", "SETNAME", "http"};
  if (!authorization.empty()) {
    const std::optional<Credentials> given = parse_basic(authorization);
    if (!given) return refuse(401, "NOAUTH malformed credentials; use HTTP Basic authentication");
    hello.insert(hello.begin() + 2, {"AUTH", given->user, given->password});
  }
  call({Command{"RESET"}, hello}, [this, next = std::move(then)](const resp::Value& value) {
    if (value.type == resp::Value::Type::kMap) return next();
    if (!value.is_error()) return;
    const client::Error error = client::classify(value.text);
    if (error.kind != client::ErrorKind::kUnauthenticated) return pass_error(error, 503);
    refuse(401, "NOAUTH Authentication required.");
  });
}

void Client::add_common_headers(const char* type) {
  add_header("Content-Type", type);
  add_header("Cache-Control", "no-store");
  add_header("Content-Security-Policy", kContentPolicy);
  add_header("Cross-Origin-Resource-Policy", "same-origin");
  add_header("X-Content-Type-Options", "nosniff");
}

void Client::reply(int status, const char* type, std::string_view text) {
  net::ReplyBody body(memory());
  if (body.expect(text.size())) body.append(std::string(text));
  reply(status, type, body);
}

void Client::reply(int status, const char* type, net::ReplyBody& body) {
  if (!body.fits()) return refuse(502, fmt::format("ERR {}", net::kReplyDoesNotFit));
  cancel_timeout();
  collected_bytes_ = 0;
  add_common_headers(type);
  connection_.reply(status, body);
}

void Client::refuse(int status, std::string_view message) {
  if (status != 404 || link_.awaits_reply()) link_.close();
  cancel_timeout();
  // An EventSource gives up after any status but 200. It reconnects after a stream has ended.
  if (accepts_events_ && status >= 500) {
    if (!streaming_) begin_events();
    stream(fmt::format(": {}\n\n", json_error(message)));
  }
  if (std::exchange(streaming_, false)) return connection_.end_stream();
  if (status == 401 && challenges_) add_header("WWW-Authenticate", kChallenge);
  if (!writes_) return reply(status, "application/json", json_error(message));
  reply(status, "application/json",
        fmt::format(R"({{"error":{},"maybe_written":{}}})", json_string(message),
                    status == 502 || status == 504));
}

void Client::pass_error(const client::Error& error, int status) {
  refuse(status_of(error.kind, status), error.message);
}

void Client::set_timeout(std::chrono::milliseconds delay, std::function<void()> then) {
  on_timeout_ = std::move(then);
  timer_.once(delay);
}

void Client::cancel_timeout() {
  timer_.cancel();
  on_timeout_ = nullptr;
}

void Client::begin_events() {
  streaming_ = true;
  add_common_headers(kEventStream);
  add_header("X-Accel-Buffering", "no");  // nginx would hold events back
  connection_.begin_stream();
  stream("retry: 500\n\n");
}

void Client::stream(std::string_view bytes) {
  if (!connection_.stream(bytes)) link_.set_paused(true);
}

}  // namespace kvorum::http
