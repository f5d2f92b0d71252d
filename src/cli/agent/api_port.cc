#include "cli/agent/api_port.h"

#include <algorithm>
#include <utility>

#include "base/letter_case.h"
#include "cli/agent/local_request.h"
#include "frontend/consul/replies.h"
#include "frontend/http/cross_site.h"

namespace kvorum::cli::agent {

namespace {

constexpr size_t kConnectionsMax = 4096;
constexpr size_t kUploadBytesMax = 8 << 20;  // of all callers
constexpr std::chrono::milliseconds kNodePatience{5000};
constexpr std::chrono::milliseconds kReplyMargin{30'000};

// A session belongs to its creator's node unless it names another.
std::string with_node(std::string body, const std::string& node) {
  Result<consul::Json> json = consul::parse_json(body.empty() ? "{}" : body);
  if (json && json->is_null()) *json = consul::Json::object();
  std::string error;
  if (!json || !json->is_object() || !consul::Fields(*json, error).text("Node").empty())
    return body;
  std::erase_if(json->get_ref<consul::Json::object_t&>(),
                [](const auto& member) { return lower_case(member.first) == "node"; });
  (*json)["Node"] = node;
  return error.empty() ? consul::text_of(*json) : body;
}

// Empty unless the files forbid the request. As in Consul, a unix socket is in no network.
std::string_view restriction_of(const consul::Request& request, const AgentFiles::Http& http,
                                const net::Endpoints& caller) {
  const auto blocks = [&request](const std::string& path) {
    return request.path.starts_with(path);
  };
  if (std::ranges::any_of(http.blocked_paths, blocks)) {
    return "Endpoint is blocked by the agent's http_config.block_endpoints";
  }
  // These would lead around a blocked path.
  if (request.path.starts_with("/v1/kvorum/agent/")) return "This route is only for agents";
  const bool reads =
      request.method == "GET" || request.method == "HEAD" || request.method == "OPTIONS";
  if (reads || http.writers.empty()) return {};
  const auto peer = net::resolve({std::string(net::host_of(caller.peer)), 0, {}}, true);
  const auto has_peer = [&peer](const net::IpNetwork& each) {
    return each.contains(peer->at(0).get());
  };
  if (peer && std::ranges::any_of(http.writers, has_peer)) return {};
  return "Access is restricted by the agent's http_config.allow_write_http_from";
}

class ApiConnection final : public net::HttpHandler {
 public:
  ApiConnection(Parts& parts, const net::HttpServer& server, net::HttpConnection& connection)
      : parts_(parts),
        server_(server),
        connection_(connection),
        timer_(parts.loop, [this] { create_session(true); }) {}
  ~ApiConnection() override { parts_.registrations.waits().remove(wait_id_); }

 private:
  void on_upload(const net::HttpRequest&) override {
    if (server_.held_bytes() > kUploadBytesMax) {
      return refuse(429, "The agent is receiving too many large requests; try again");
    }
    connection_.read_body(net::HttpConnection::Body::kKeep);
  }
  void on_request(net::HttpRequest http) override;
  void on_stream_drained() override {
    if (call_) call_->resume();
  }
  size_t held_bytes() const override { return 0; }

  void refuse(int status, std::string_view message);
  void create_session(bool is_overdue);
  void forward();
  void pass_on(const Reply& reply);
  void add_headers(const net::HttpReplyHead& head);

  Parts& parts_;
  const net::HttpServer& server_;
  net::HttpConnection& connection_;
  std::shared_ptr<LocalRequest> local_;
  consul::Request request_;  // while it is forwarded
  std::string target_;
  std::shared_ptr<Cluster::Call> call_;
  bool streams_ = false;
  uint64_t wait_id_ = 0;
  net::Timer timer_;
};

void ApiConnection::refuse(int status, std::string_view message) {
  connection_.add_header("Content-Type", "text/plain; charset=utf-8");
  connection_.add_header("X-Content-Type-Options", "nosniff");
  connection_.reply(status, message);
}

void ApiConnection::on_request(net::HttpRequest http) {
  local_.reset();
  for (const auto& [name, value] : parts_.files.http.headers) connection_.add_header(name, value);
  if (http::is_cross_site(http)) return refuse(403, "Requests from other web sites are refused");
  const bool may_be_browser =
      connection_.endpoints().peer_is_loopback || http.header("user-agent").starts_with("Mozilla/");
  const bool is_foreign = may_be_browser && !connection_.endpoints().local.starts_with('/') &&
                          !http::is_own_host(http.header("host"), parts_.hosts);
  target_ = http.query.empty() ? http.path : http.path + "?" + http.query;
  Result<consul::Request> request = consul::Request::parse(std::move(http));
  if (!request) return refuse(400, request.error().message);
  const std::string_view restriction =
      restriction_of(*request, parts_.files.http, connection_.endpoints());
  if (!restriction.empty()) return refuse(403, restriction);
  // Any token passes for a default user without a password.
  if (is_foreign && !(request->token.given && parts_.permissions.refusal_of({}))) {
    return refuse(403, "Unknown host name: add it to the agent's --hosts, or use an IP address");
  }
  if (!request->token.given) request->token = parts_.registrations.default_token;
  if (parts_.is_unguarded()) {
    return refuse(500, "No known Consul servers: the cluster has not confirmed the deny policy");
  }
  if (!connection_.take_place()) return refuse(429, "The agent has too many open requests");
  if (!LocalRequest::route_of(*request).empty()) {
    local_ = std::make_shared<LocalRequest>(parts_, connection_, std::move(*request));
    return local_->serve();
  }
  request_ = std::move(*request);
  const bool creates_session = request_.method == "PUT" && request_.path == "/v1/session/create";
  creates_session ? create_session(false) : forward();
}

// Until the cluster has confirmed the node's name, it may be that of another machine.
void ApiConnection::create_session(bool is_overdue) {
  consul::Waits& waits = parts_.registrations.waits();
  waits.remove(std::exchange(wait_id_, 0));
  if (parts_.publisher.has_node()) {
    timer_.cancel();
    request_.body = with_node(std::move(request_.body), parts_.registrations.keys().node());
    return forward();
  }
  if (is_overdue) return refuse(500, "Missing node registration: see the agent's log");
  wait_id_ = waits.add({{std::string(kPublisherTopic)}}, [this] { create_session(false); });
  if (!timer_.armed()) timer_.once(kNodePatience);
}

void ApiConnection::forward() {
  const bool reads = request_.method == "GET" || request_.method == "HEAD";
  const bool blocks = reads && request_.index != 0;
  streams_ = false;
  call_ = parts_.cluster.call(
      {.method = request_.method,
       .target = target_,
       .headers = request_.wants_text ? "Accept: text/plain\r\n" : "",
       .token = request_.token,
       .body = [this] { return request_.body; },
       .is_repeatable = reads || request_.path.starts_with("/v1/session/renew/"),
       .is_stale = reads && request_.consistency == client::Freshness::kEventual,
       .blocks = blocks,
       .reply_timeout = kReplyMargin + (blocks ? request_.wait : std::chrono::milliseconds(0)),
       .on_long_reply =
           [this](const net::HttpReplyHead& head) {
             streams_ = true;
             add_headers(head);
             connection_.begin_stream();
           },
       .on_piece = [this](std::string_view bytes) { return connection_.stream(bytes); }},
      [this](const Reply& reply) { pass_on(reply); });
}

void ApiConnection::add_headers(const net::HttpReplyHead& head) {
  for (const auto& [name, value] : head.headers) connection_.add_header(name, value);
}

void ApiConnection::pass_on(const Reply& reply) {
  request_ = {};
  if (streams_) {
    reply.head.status == 200 ? connection_.end_stream() : connection_.break_stream();
  } else {
    add_headers(reply.head);
    connection_.reply(reply.head.status, reply.body);
  }
  call_.reset();
}

net::HttpOptions api_options() {
  net::HttpOptions options;
  options.connections_max = kConnectionsMax;
  options.describe_error = consul::describe_http_error;
  return options;
}

}  // namespace

ApiPort::ApiPort(Parts& parts)
    : server_(parts.loop, api_options(), [this, &parts](net::HttpConnection& connection) {
        return std::make_shared<ApiConnection>(parts, server_, connection);
      }) {}

}  // namespace kvorum::cli::agent
