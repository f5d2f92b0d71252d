#include "frontend/consul/agents/own_node.h"

#include <algorithm>
#include <utility>

#include "frontend/consul/registry/plans.h"

namespace kvorum::consul::agents {

namespace {

constexpr std::chrono::milliseconds kClaimPause{250};

bool is_on_loopback(const net::Address& address) {
  const std::string& host = address.host;
  return host.empty() || net::is_loopback_host(host) || host == "0.0.0.0" || host == "::";
}

// After a change of consul.agent_name. Only the cluster has a member's registrations.
void move_former_nodes(registry::Edit& edit, const client::Registry& registry, const Claim& claim) {
  const client::RegistryLayout& layout = registry.layout();
  for (const auto& [name, server] : registry.servers()) {
    const client::RegistryNode& node = *registry.node(name);
    if (name == claim.name || !node.has_agent() || node.record->id != claim.id ||
        node.address() != claim.address) {
      continue;
    }
    edit.remove(*node.record);
    edit.draft(layout.node_key(claim.name), node.record);
    for (const auto& [id, instance] : node.instances) {
      if (!instance->is_of_agent) continue;
      edit.remove(*instance);
      edit.draft(layout.instance_key(instance->service, id, claim.name), instance);
    }
  }
}

}  // namespace

std::string node_id_of(const Member& member) {
  return node_id_of(fmt::format("member {}", member.id));
}

OwnNode::OwnNode(Context& context) : context_(context), timer_(context.loop, [this] { beat(); }) {
  timer_.once(kClaimPause);
}

bool OwnNode::applies() const {
  return is_wanted() && (!is_denied_ || own_node() != nullptr);
}

bool OwnNode::is_wanted() const {
  const Config::Consul& options = context_.config.consul;
  return !options.shared_agent && options.agent_name != options.node_name &&
         !is_on_loopback(context_.backend.self().address);
}

Claim OwnNode::wanted() const {
  const std::string& chosen = context_.config.consul.agent_name;
  const Member self = context_.backend.self();
  return {chosen.empty() ? host_name_ : chosen, node_id_of(self), self.address.host,
          self.address.port, !chosen.empty()};
}

// A node keeps its name when the machine gets another host name.
const client::RegistryNode* OwnNode::own_node() const {
  const Claim claim = wanted();
  const auto is_own = [&](const client::RegistryNode* node) {
    return node != nullptr && node->has_agent() && node->record->id == claim.id &&
           (!claim.insists || node->name.starts_with(claim.name));
  };
  if (const auto* last = context_.registry.node(last_name_); is_own(last)) return last;
  for (const auto& [name, server] : context_.registry.servers()) {
    if (const auto* node = context_.registry.node(name); is_own(node)) return node;
  }
  return nullptr;
}

std::string OwnNode::claimed_name() const {
  const client::RegistryNode* node = applies() ? own_node() : nullptr;
  return std::string(node != nullptr ? node->name : "");
}

bool OwnNode::is_alive() const {
  const client::RegistryNode* node = own_node();
  return node != nullptr && agents::is_alive(*node);
}

std::string OwnNode::name() const {
  if (const client::RegistryNode* node = own_node()) return std::string(node->name);
  return free_name_for(context_.registry, wanted()).value_or("");
}

void OwnNode::claim(Done done) {
  waiting_.push_back(std::move(done));
  beat();
}

void OwnNode::beat() {
  if (is_beating_) return;
  timer_.once(kClaimPause);
  const bool is_ready = context_.mirror->is_ready();
  if (!is_wanted()) return on_beaten(false);
  if (!is_ready && last_name_.empty()) return;
  is_beating_ = true;
  const client::RegistryLayout& layout = context_.registry.layout();
  // The node must not fail because this member's copy loads or lags.
  if (!is_ready) {
    return context_.own_link.call({renewal_of(layout, last_name_)}, [this](const auto& outcome) {
      on_beaten(outcome.map([](const resp::Value* reply) { return reply->integer == 1; }));
    });
  }
  Claim claim = wanted();
  claim.name = last_name_ = name();
  registry::Edit edit(context_.registry);
  if (!claim.name.empty()) {
    move_former_nodes(edit, context_.registry, claim);
    draft_claim(edit, layout, claim);
  }
  // Without these networks, no probe would ever replace the state.
  if (!context_.config.services.check_networks.empty()) {
    restart_probes_if_failed(edit, context_.registry, claim.name);
  }
  Result<registry::Plan> plan = claim.name.empty()
                                    ? fail("other machines have its name; set consul.agent_name")
                                    : plan_heartbeat(edit, context_.registry, claim.name);
  if (!plan) return on_beaten(tl::unexpected(client::Error{plan.error()}));
  registry::run_plan(context_.own_link, context_.registry.layout(), std::move(*plan),
                     [this](const auto& outcome) { on_beaten(outcome); });
}

void OwnNode::on_beaten(const client::Expected<bool>& outcome) {
  is_beating_ = false;
  const bool lasts = !outcome && !outcome.error().is_temporary() &&
                     outcome.error().kind != client::ErrorKind::kNodeFailed;
  timer_.once(lasts || outcome.value_or(false) ? kHeartbeatPeriod : kClaimPause);
  client::Expected<void> result = outcome.map([](bool) {});
  if (outcome || lasts) is_denied_ = lasts && outcome.error().lacks_access();
  if (lasts) {
    const std::string message =
        fmt::format("this member cannot register its node{}: {}",
                    is_denied_ ? " as services.user" : "", outcome.error().message);
    result = applies() ? tl::unexpected(client::Error{{message}}) : client::Expected<void>();
    if (context_.loop.now() >= silent_until_) {
      silent_until_ = context_.loop.now() + std::chrono::minutes(1);
      context_.backend.warn(message);
    }
  }
  for (const Done& done : std::exchange(waiting_, {})) done(result);
}

}  // namespace kvorum::consul::agents
