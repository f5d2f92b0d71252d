#include "frontend/consul/exchange.h"

#include <algorithm>
#include <utility>

#include "client/fetch.h"
#include "frontend/consul/agents/machines.h"
#include "frontend/consul/unsupported.h"
#include "frontend/http/cross_site.h"

namespace kvorum::consul {

using client::Freshness;
using std::chrono::milliseconds;

// A large registry takes longer to load, and a heartbeat should go to another member meanwhile.
constexpr milliseconds kLoadPatience{2000};
// After so long, a route that can do without the copies no longer waits for them.
constexpr milliseconds kLagPatience{500};
// After so long without a leader, reads no longer wait for one.
constexpr milliseconds kLeaderPatience{7000};

Exchange::Exchange(Context& context, net::HttpConnection& connection)
    : Replier(connection), context_(context), timer_(context.loop, [this] { on_timer(); }) {}

template <class Callback>
auto Exchange::while_open(Callback callback) {
  return [weak = weak_from_this(), then = std::move(callback)](const auto& result) {
    const std::shared_ptr<Exchange> self = weak.lock();
    if (!self || self->answered_) return;
    result ? then(result) : self->refuse(result.error());
  };
}

// Admission

void Exchange::begin(net::HttpRequest http, bool is_head) {
  if (http::is_cross_site(http)) return refuse(403, "Requests from other web sites are refused");
  // Programs on other machines may know the cluster under any name.
  const bool may_be_browser =
      endpoints().peer_is_loopback || http.header("user-agent").starts_with("Mozilla/");
  has_foreign_host_ =
      may_be_browser && !http::is_own_host(http.header("host"), context_.config.consul.hosts);
  Result<Request> parsed = Request::parse(std::move(http));
  if (!parsed) return refuse(400, parsed.error().message);
  request_ = std::move(*parsed);
  if (!choose_route() || !check_scope()) return;
  if (route_->kind == Route::Kind::kOpen && !is_head) return route_->serve(*this);
  if (const std::string_view why = connection_.refusal(); !why.empty())
    return refuse(403, fmt::format("Permission denied: {}", why));
  if (route_->kind == Route::Kind::kLocal) request_.consistency = Freshness::kEventual;
  if (takes_cache() && !context_.backend.knows_leader())
    request_.consistency = Freshness::kEventual;
  if (fails_at_once()) return refuse(500, "No cluster leader");
  waits_until_ = context_.loop.now() + request_.wait;
  set_deadline();
  if (!is_head) return start_over();
  log_in([this] {
    timer_.cancel();
    connection_.read_body(net::HttpConnection::Body::kKeep);
  });
}

// The longest path wins, so that /v1/agent/service/register is no service's id.
bool Exchange::choose_route() {
  const std::string_view path = request_.path;
  std::string_view longest;
  for (const Route& route : context_.routes) {
    if (is_route_of(route.path, path) && route.path.size() > longest.size()) longest = route.path;
  }
  std::string allowed;
  for (const Route& route : context_.routes) {
    if (route.path != longest) continue;
    if (route.method == request_.method) route_ = &route;
    allowed.append(",").append(route.method);
  }
  if (route_ == nullptr) answer_without_route(*this, allowed);
  return route_ != nullptr;
}

// The holder of a lock retries its query a few times before it gives the lock up. That must be over
// before the session ends and its lock delay has passed.
bool Exchange::fails_at_once() const {
  if (context_.backend.knows_leader()) return false;
  const bool reads_from_leader =
      route_->kind == Route::Kind::kRead && request_.consistency != Freshness::kEventual;
  return route_->fails_without_leader || (reads_from_leader && context_.mirror->is_loaded() &&
                                          context_.backend.staleness() > kLeaderPatience);
}

bool Exchange::check_scope() {
  const std::string_view datacenter = request_.is_for_agent() ? "" : request_.get("dc");
  if (!datacenter.empty() && datacenter != context_.config.consul.datacenter) {
    refuse(500, "No path to datacenter: this cluster is only that of consul.datacenter");
  } else if (!route_->filters && !request_.get("filter").empty()) {
    refuse(400, "kvorum does not support ?filter on this route; filter the reply instead");
  } else if (const std::string refusal = refusal_of_parameters(request_); !refusal.empty()) {
    refuse(400, refusal);
  }
  return !answered_;
}

void Exchange::log_in(std::function<void()> then) {
  const auto accepted = [this, next = std::move(then)](const auto& login) {
    login_ = *login;
    if (!has_foreign_host_ || rights().needs_password) return next();
    refuse(403, "Unknown host name: add it to consul.hosts, or use an IP address or a password");
  };
  context_.logins.log_in(request_.token, endpoints(), while_open(accepted));
}

void Exchange::start_over() {
  const bool needs_leader =
      route_->kind == Route::Kind::kWrite ||
      (request_.max_stale && context_.backend.staleness() > *request_.max_stale);
  catch_up_and_serve(needs_leader ? std::max(request_.consistency, Freshness::kLease)
                                  : request_.consistency);
}

// The login comes second, so that the users are as fresh as the keys.
void Exchange::catch_up_and_serve(Freshness level) {
  const auto serve = [this, level] {
    if (!context_.mirror->is_ready()) return catch_up_and_serve(level);
    bypass_timer_.reset();
    if (take_place() && find_machine()) route_->serve(*this);
  };
  const auto caught_up = while_open([this, serve](const auto&) {
    if (std::exchange(awaits_load_, false)) set_deadline();
    log_in(serve);
  });
  awaits_load_ = !context_.mirror->is_loaded();
  if (awaits_load_) timer_.once(kLoadPatience);
  if (!route_->bypass) return context_.mirror->catch_up(level, caught_up);
  if (!bypass_timer_) {
    bypass_timer_.emplace(context_.loop, [this] { bypass_copies(); });
    bypass_timer_->once(awaits_load_ ? milliseconds(0) : kLagPatience);
  }
  context_.mirror->catch_up(level, [weak = weak_from_this(), caught_up](const auto& result) {
    const std::shared_ptr<Exchange> self = weak.lock();
    if (result || !self || !self->context_.backend.knows_leader()) return caught_up(result);
    // The bypass can succeed where the copies have failed. It may have begun already.
    if (self->bypass_timer_->armed()) self->bypass_copies();
  });
}

// The read makes this node's users current. Without a leader, such reads would pile up.
void Exchange::bypass_copies() {
  if (!context_.backend.knows_leader()) return bypass_timer_->once(kLagPatience);
  bypass_timer_->cancel();
  const auto serve = [this] {
    if (take_place()) route_->bypass->serve(*this);
  };
  fetch_as_port(route_->bypass->probe, [this, serve](const auto&) { log_in(serve); });
}

bool Exchange::take_place() {
  if (std::exchange(has_place_, true) || connection_.take_place()) return true;
  refuse(429, "All of consul.max_connections are busy; try again, or raise it");
  return false;
}

bool Exchange::find_machine() {
  if (route_->machine == MachineUse::kNone) return true;
  // The node writes the record of a caller's machine with its own permissions.
  const MachineUse use = rights().may_register ? route_->machine : MachineUse::kLooks;
  machine_ =
      context_.machines->find(endpoints(), use, while_open([this](const auto&) { start_over(); }));
  return machine_.has_value();
}

std::string_view Exchange::argument() const {
  return argument_of(route_->path, request_.path);
}

// Calls

client::LoginLink& Exchange::link() {
  auto& link = route_->kind == Route::Kind::kWrite ? login_->writing : login_->reading;
  link.claim_replies_in(memory());
  return link;
}

client::LoginLink::Done Exchange::unless_failed(OnReply on_reply) {
  return while_open([then = std::move(on_reply)](const auto& reply) { then(**reply); });
}

void Exchange::call(std::vector<client::Request> requests, OnReply on_last_reply) {
  link().call(std::move(requests), unless_failed(std::move(on_last_reply)));
}

void Exchange::eval(const client::Script& script, const client::Request& keys,
                    const client::Request& arguments, OnReply on_reply) {
  link().eval(script, keys, arguments, unless_failed(std::move(on_reply)));
}

void Exchange::fetch_as_port(const std::string& key, OnReply on_reply) {
  const auto done = [then = unless_failed(std::move(on_reply))](const auto& outcome) {
    then(outcome.map_error(client::Mirror::error_for_callers));
  };
  context_.own_link.call({{"CLIENT", "CONSISTENCY", "LEASE"}, client::fetch(key)}, done);
}

// Waiting

bool Exchange::waits_for(const std::vector<Awaited>& awaited) {
  const Monotonic left = waits_until_ - context_.loop.now();
  if (left.count() <= 0) return false;
  // Queries are woken only once when the node is cut off, so a later one must not start to wait.
  if (refuses_when_cut_off()) return true;
  wait_id_ = context_.waits.add(awaited, [this] { wake(Freshness::kEventual); });
  timer_.once(std::chrono::ceil<milliseconds>(left));
  return true;
}

// An index that the cluster has not reached is of another history. Any change ends that wait too.
bool Exchange::blocks(uint64_t revision, const std::vector<Awaited>& awaited) {
  uint64_t index = index_of(revision);
  const bool is_reached = request_.index <= index_of(context_.mirror->revision());
  const bool is_known =
      index <= request_.index && (is_reached || revision <= blocked_at_.value_or(revision));
  if (is_known && waits_for(awaited)) {
    blocked_at_ = revision;
    return true;
  }
  // Another node may have given a higher index for the same result.
  if (is_reached) index = std::max(index, request_.index);
  const bool is_stale = request_.consistency == Freshness::kEventual;
  const auto contact = is_stale ? context_.backend.staleness() / milliseconds(1) : 0;
  add_header("X-Consul-Index", std::to_string(index));
  add_header("X-Consul-KnownLeader", context_.backend.knows_leader() ? "true" : "false");
  add_header("X-Consul-LastContact", std::to_string(contact));
  if (takes_cache()) add_header("X-Cache", "MISS");
  constexpr std::string_view kModes[] = {"stale", "leader", "consistent"};
  add_header("X-Consul-Effective-Consistency", kModes[static_cast<size_t>(request_.consistency)]);
  return false;
}

// After a change, the copies are newer than at the first read, so the leader is not asked again.
void Exchange::wake(Freshness level) {
  context_.waits.remove(std::exchange(wait_id_, 0));
  if (refuses_when_cut_off()) return;
  set_deadline();
  catch_up_and_serve(level);
}

// Consul's agent serves these from its cache while it has no servers.
bool Exchange::takes_cache() const {
  const std::string_view path = route_->path;
  return request_.has("cached") && request_.consistency != Freshness::kLinearizable &&
         route_->kind == Route::Kind::kRead &&
         (path.starts_with("/v1/catalog/") || path.starts_with("/v1/health/"));
}

bool Exchange::refuses_when_cut_off() {
  if (takes_cache() && context_.backend.is_cut_off()) request_.consistency = Freshness::kEventual;
  if (request_.consistency == Freshness::kEventual || !context_.backend.is_cut_off()) return false;
  refuse(500, "No cluster leader");
  return true;
}

// A read may wait for the round before its own, and a write comes third.
void Exchange::set_deadline() {
  timer_.once(milliseconds(3 * context_.config.server.request_timeout_ms) + milliseconds(10'000));
}

void Exchange::on_timer() {
  if (wait_id_ != 0) {
    waits_until_ = {};
    return wake(request_.consistency);
  }
  if (awaits_load_) {
    return refuse({{"LOADING this node is reading the registry; try another"},
                   client::ErrorKind::kUnavailable});
  }
  refuse(500, route_->kind == Route::Kind::kWrite
                  ? "UNCERTAIN the request has timed out; check whether it took effect"
                  : "TRYAGAIN the request has timed out; try another node");
}

// Replies

void Exchange::on_answered() {
  timer_.cancel();
  if (bypass_timer_) bypass_timer_->cancel();
  context_.waits.remove(std::exchange(wait_id_, 0));
}

void Exchange::refuse_long_reply() {
  refuse({{}, client::ErrorKind::kReplyTooLong});
}

// Consul's clients retry after status 500, and look for the words at the start of these messages.
void Exchange::refuse(const client::Error& error) {
  using enum client::ErrorKind;
  if (error.kind == kWrongPassword) {
    refuse(403, "ACL not found: a token is user:password, or the password of the default user");
  } else if (error.kind == kUnauthenticated) {
    refuse(403, "Permission denied: send a token, which is user:password");
  } else if (error.lacks_access() || error.kind == kProtectedMode) {
    refuse(403, "Permission denied: " + error.message);
  } else if (error.kind == kReplyTooLong) {
    const bool may_write = route_->kind == Route::Kind::kWrite;
    refuse(500, fmt::format("{}{}", may_write ? "UNCERTAIN writes may have taken effect, but " : "",
                            net::kReplyDoesNotFit));
  } else if (error.message.starts_with("ERR value exceeds maximum allowed size")) {
    refuse(413, "Value exceeds storage.max_value_bytes, so it is too large: " + error.message);
  } else if (error.kind == kUnavailable && !context_.backend.knows_leader()) {
    refuse(500, "No cluster leader");
  } else {
    refuse(500, error.message);
  }
}

}  // namespace kvorum::consul
