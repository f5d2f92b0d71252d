#include "cli/agent/local_request.h"

#include <algorithm>
#include <utility>

#include "cli/agent/file_definitions.h"
#include "cli/agent/published_form.h"
#include "frontend/consul/agent_description.h"
#include "frontend/consul/agents/protocol.h"
#include "frontend/consul/registry/queries.h"
#include "frontend/consul/unsupported.h"

namespace kvorum::cli::agent {

namespace {

using consul::agents::kMayRead;
using consul::agents::kMayWrite;

constexpr std::string_view kSelfRoute = "/v1/agent/self";
constexpr std::string_view kReloadRoute = "/v1/agent/reload";
constexpr std::string_view kLeaveRoute = "/v1/agent/leave";
// A write is confirmed after this time even if the cluster does not have it yet.
constexpr std::chrono::milliseconds kPublishPatience{3000};
constexpr std::string_view kNoAnswer =
    "No known Consul servers: the agent cannot check this token until it reaches the cluster";

std::string_view longest_route(const std::vector<std::string_view>& routes, std::string_view path) {
  std::string_view longest;
  for (const std::string_view route : routes) {
    if (consul::is_route_of(route, path) && route.size() > longest.size()) longest = route;
  }
  return longest;
}

// A restart must not bring back the state before such a report.
bool worsens_health(const consul::registry::Plan& plan, const LocalKeys& keys) {
  return std::ranges::any_of(plan.commands, [&keys](const client::Request& command) {
    const auto before = keys.entries().find(command[1]);
    return command[0] == "SET" && before != keys.entries().end() &&
           client::CheckState::of({}, command[2]).health >
               client::CheckState::of({}, before->second.value).health;
  });
}

}  // namespace

// A member answers a known path with the wrong method.
std::string_view LocalRequest::route_of(const consul::Request& request) {
  if (!request.path.starts_with("/v1/agent/")) return {};
  std::vector<std::string_view> routes = consul::registry::query_paths();
  routes.push_back(kSelfRoute);
  const std::string_view read = longest_route(routes, request.path);
  routes = consul::registry::update_paths();
  routes.insert(routes.end(), {kReloadRoute, kLeaveRoute});
  const std::string_view write = longest_route(routes, request.path);
  if (write.size() > read.size()) return request.method == "PUT" ? write : "";
  return request.method == "GET" ? read : "";
}

LocalRequest::LocalRequest(Parts& parts, net::HttpConnection& connection, consul::Request request)
    : Replier(connection),
      parts_(parts),
      route_(route_of(request)),
      began_(parts.loop.now()),
      waits_until_(began_ + request.wait),
      timer_(parts.loop, [this] { written_.empty() ? serve() : reply_empty(); }) {
  request_ = std::move(request);
}

void LocalRequest::on_answered() {
  timer_.cancel();
  parts_.registrations.waits().remove(std::exchange(wait_id_, 0));
}

void LocalRequest::serve() {
  on_answered();
  if (const std::string refusal = consul::refusal_of_parameters(request_); !refusal.empty()) {
    return refuse(400, refusal);
  }
  needed_.clear();
  if (route_ == kSelfRoute) return describe_agent();
  if (route_ == kReloadRoute || route_ == kLeaveRoute) return control();
  request_.method == "GET" ? query() : update();
}

// Permissions

consul::Rights LocalRequest::rights() {
  const auto has = [this](std::string_view key, unsigned right) {
    needed_.emplace(key);
    const std::optional<unsigned> known = parts_.permissions.rights_to(request_.token, key);
    return (known.value_or(0) & right) != 0;
  };
  consul::Rights rights;
  rights.may_read = [has](std::string_view key) { return has(key, kMayRead); };
  rights.may_write = [has](std::string_view key) { return has(key, kMayWrite); };
  return rights;
}

bool LocalRequest::has_permissions() {
  // Any key makes the cluster check the token itself.
  const bool needs_none = needed_.empty();
  if (needs_none) needed_.insert(parts_.registrations.keys().node_key());
  const auto is_unknown = [this](const std::string& key) {
    return !parts_.permissions.rights_to(request_.token, key);
  };
  const std::optional<std::string> refusal = parts_.permissions.refusal_of(request_.token);
  const bool lacks_answer = !refusal && !needs_none && std::ranges::any_of(needed_, is_unknown);
  // The cluster may have returned since the last heartbeat, so ask it before giving up.
  if (!is_offline_ && (parts_.cluster.is_reachable() || lacks_answer)) {
    call_ = parts_.permissions.ask(request_.token, needed_, began_, [this](bool is_answered) {
      is_offline_ = !is_answered;
      serve();
    });
    if (call_) return false;
  }
  if (refusal) {
    refuse(403, *refusal);
  } else if (parts_.files.denies_without_cluster &&
             (is_offline_ || !parts_.cluster.is_reachable())) {
    refuse(403, "Permission denied: the cluster is out of reach, and acl.down_policy is deny");
  } else if (lacks_answer) {
    refuse(500, kNoAnswer);
  }
  return !answered_;
}

bool LocalRequest::may_write(const std::set<std::string>& keys) {
  const bool is_allowed = std::ranges::count_if(keys, rights().may_write) == std::ssize(keys);
  if (!has_permissions()) return false;
  if (!is_allowed) refuse(403, "Permission denied: this user may not write these keys");
  return is_allowed;
}

// Reads

void LocalRequest::query() {
  LocalKeys& keys = parts_.registrations.keys();
  if (!consul::registry::takes_filter(route_) && !request_.get("filter").empty()) {
    return refuse(400, "kvorum does not support ?filter on this route; filter the reply instead");
  }
  const bool names_id = route_ == "/v1/agent/service/" || route_.ends_with("/id/");
  const std::string_view id = consul::argument_of(route_, request_.path);
  for (const client::Record* record : keys.registry().under("")) {
    if (names_id && (record->is_node() ? route_ == "/v1/agent/service/" : record->id != id))
      continue;
    if (record->is_node() && route_ == "/v1/agent/services") continue;
    needed_.emplace(record->key);
    if (route_.starts_with("/v1/agent/service")) continue;
    for (const client::RecordCheck& check : record->checks) {
      needed_.insert(record->key_of(check.leaf));
    }
    if (record->maintenance != nullptr) needed_.insert(record->key_of(client::kMaintenanceLeaf));
  }
  if (!has_permissions()) return;
  const consul::Rights granted = rights();
  answer_query(route_, *this, keys.caller(granted), parts_.registrations.topics());
}

bool LocalRequest::waits_for(const std::vector<consul::Awaited>& awaited) {
  const Monotonic left = waits_until_ - parts_.loop.now();
  if (left.count() <= 0) return false;
  wait_id_ = parts_.registrations.waits().add(awaited, [this] {
    began_ = parts_.loop.now();
    is_offline_ = false;
    serve();
  });
  timer_.once(std::chrono::ceil<std::chrono::milliseconds>(left));
  return true;
}

// Programs remember the node's name, so this waits a little for the cluster to confirm it.
void LocalRequest::describe_agent() {
  const SavedState& state = parts_.registrations.state();
  const bool is_open = !parts_.publisher.outcome_of(parts_.registrations.keys().node_key());
  if (!parts_.publisher.has_node() && is_open && parts_.loop.now() < began_ + kPublishPatience) {
    wait_id_ =
        parts_.registrations.waits().add({{std::string(kPublisherTopic)}}, [this] { serve(); });
    return timer_.once(kPublishPatience);
  }
  if (!has_permissions()) return;
  const std::string address = state.address.empty() ? "127.0.0.1" : state.address;
  consul::Json self =
      consul::AgentDescription{
          state.node_name, state.node_id, parts_.datacenter(), {address, 0, {}}, false}
          .self();
  self["Meta"] = parts_.files.node_meta;
  reply_json(consul::text_of(self));
}

// Writes

void LocalRequest::update() {
  const consul::Rights granted = rights();
  std::vector<std::string> aliases;
  const auto plan =
      plan_update(route_, parts_.registrations.keys().caller(granted), request_,
                  {.on_alias = [&aliases](const std::string& id) { aliases.push_back(id); }});
  if (!plan) {
    if (has_permissions()) refuse(plan.error().status, plan.error().message);
    return;
  }
  const bool reports = route_.starts_with("/v1/agent/check/") && !route_.ends_with("register") &&
                       !route_.ends_with("register/");
  std::set<std::string> keys;
  for (const client::Request& command : plan->commands) keys.insert(command[1]);
  for (const auto& [key, value] : plan->expected) {
    if (!reports) keys.insert(key);
  }
  if (!may_write(keys)) return;
  Registrations& registrations = parts_.registrations;
  if (const std::string& key = plan->registered; !key.empty()) {
    const auto is_removed = [&](const std::string& each) {
      return registrations.remove_unconfirmed(each, request_.token);
    };
    if (std::ranges::any_of(keys, is_removed)) return serve();
    if (parts_.permissions.known_rights_to(request_.token, key)) {
      registrations.set_unconfirmed(key, false);
    } else if (!registrations.keys().entries().contains(key)) {
      registrations.set_unconfirmed(key, true);
    }
  }
  if (!fits_node(*plan, registrations.keys(), identity_bytes(parts_.files))) {
    return refuse(400, "The checks of this node need too many bytes; shorten their notes");
  }
  const bool must_last = reports ? worsens_health(*plan, registrations.keys()) : !keys.empty();
  for (const std::string& id : aliases) {
    for (const auto& [key, value] : plan->expected) {
      registrations.set_alias_token(
          client::state_key(key, LocalKeys::kPrefix.size(), client::leaf_of({.id = id})),
          request_.token);
    }
  }
  registrations.run(*plan);
  if (!plan->registered.empty()) registrations.set_token(plan->registered, request_.token);
  for (const std::string& key : keys) written_.insert(record_key_of(key));
  if (!must_last) return confirm_if_published();
  parts_.registrations.when_saved([weak = weak_from_this()](const Status& saved) {
    const std::shared_ptr<LocalRequest> self = weak.lock();
    if (!self) return;
    if (saved) return self->confirm_if_published();
    self->refuse(500, "UNCERTAIN the agent has made the change, but would lose it at a restart: " +
                          saved.error().message);
  });
}

// After a change of password, the next report of a check repairs its instance.
bool LocalRequest::lends_token(const std::string& key) {
  Registrations& registrations = parts_.registrations;
  const unsigned rights = parts_.permissions.known_rights_to(request_.token, key).value_or(0);
  if ((rights & kMayWrite) == 0 || key == registrations.keys().node_key() ||
      registrations.token_of(key) == request_.token || !parts_.publisher.has_node() ||
      registrations.state().unconfirmed.contains(key)) {
    return false;
  }
  registrations.set_token(key, request_.token);
  return true;
}

// So a program that reads the catalog afterwards finds its own write.
void LocalRequest::confirm_if_published() {
  consul::Waits& waits = parts_.registrations.waits();
  waits.remove(std::exchange(wait_id_, 0));
  for (const std::string& key : written_) {
    std::optional<std::string> refusal = parts_.publisher.outcome_of(key);
    if (refusal && !refusal->empty() && lends_token(key)) refusal.reset();
    if (refusal && refusal->empty()) continue;
    if (refusal) {
      return refuse(500, "The agent has the change, but the cluster refuses it: " + *refusal);
    }
    wait_id_ = waits.add({{std::string(kPublisherTopic)}}, [this] { confirm_if_published(); });
    if (!timer_.armed()) timer_.once(kPublishPatience);
    return;
  }
  reply_empty();
}

void LocalRequest::control() {
  if (!may_write({parts_.registrations.keys().node_key()})) return;
  if (route_ == kLeaveRoute) {
    reply_empty();
    return parts_.leave();
  }
  const Status reloaded = parts_.reload();
  reloaded ? reply_empty() : refuse(500, reloaded.error().message);
}

}  // namespace kvorum::cli::agent
