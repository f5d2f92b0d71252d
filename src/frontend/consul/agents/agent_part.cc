#include "frontend/consul/agents/agent_part.h"

#include <utility>

#include "frontend/consul/agents/departed_nodes.h"
#include "frontend/consul/agents/own_node.h"
#include "frontend/consul/agents/protocol.h"
#include "frontend/consul/exchange.h"
#include "frontend/consul/registry/plans.h"

namespace kvorum::consul::agents {

namespace {

using client::Record;

constexpr std::chrono::minutes kDepartedPeriod{1};
constexpr size_t kNameBytesMax = 256;

uint64_t fingerprint_of_record(const Record& record) {
  client::ByName<std::string> states;
  for (const client::RecordCheck& check : record.checks) {
    states.emplace(check.id, check.state().text());
  }
  return fingerprint_of(record.value, states);
}

// Replaces the checks of the draft with those that an agent reports.
void take_checks(const Json* checks, const Fields& body, const client::RegistryNode* node,
                 registry::Draft& draft) {
  draft.checks.clear();
  const Json* states = body.find("States");
  if (checks == nullptr) return;
  for (const Json& check : *checks) {
    const Json id = check.is_object() ? check.value("id", Json()) : Json();
    const auto state = states != nullptr && id.is_string()
                           ? std::optional(states->find(id.get<std::string>()))
                           : std::nullopt;
    if (!state || *state == states->end() || !(*state)->is_string()) {
      return body.reject("States", "an object with a string for each check");
    }
    draft.checks[id.get<std::string>()] = {id.get<std::string>(), "", (*state)->get<std::string>(),
                                           check.get<Json::object_t>()};
  }
  if (node == nullptr || !is_alive(*node) || draft.origin == nullptr) return;
  for (const std::string& id : body.texts("Unproven")) {
    const auto check = draft.checks.find(id);
    const client::RecordCheck* before = draft.origin->check(id);
    if (check != draft.checks.end() && before != nullptr)
      check->second.state = before->state().text();
  }
}

std::vector<std::string> former_nodes(const client::Registry& registry, const Claim& claim,
                                      const Rights& rights) {
  std::vector<std::string> names;
  for (const auto& [name, node] : registry.nodes()) {
    if (name == claim.name || !node.has_agent() || node.record->id != claim.id) continue;
    if (node.record->port == 0 && rights.may_read(node.record->key)) names.push_back(name);
  }
  return names;
}

class AgentPart final : public Part {
 public:
  explicit AgentPart(Context& context) : context_(context) { timer_.every(kDepartedPeriod); }

 private:
  // A request's body. It refuses the exchange if the body is wrong.
  struct Body {
    explicit Body(Exchange& of) : exchange(of) {
      Result<Json> parsed = parse_json(of.request().body);
      if (!parsed) error = parsed.error().message;
      if (parsed) json = std::move(*parsed);
    }
    bool is_refused() {
      if (!error.empty()) exchange.refuse(400, error);
      return !error.empty();
    }

    Exchange& exchange;
    std::string error;
    Json json;
  };

  void clear() override {}
  void apply(const client::Change&) override {}
  void commit(bool) override {}
  std::vector<Route> routes() override;

  void rights(Exchange& exchange) const;
  void heartbeat(Exchange& exchange) const;
  void renew(Exchange& exchange) const;
  Json heartbeat_reply(const std::string& node, std::optional<uint64_t> digest) const;
  void publish(Exchange& exchange) const;
  void remove_departed();

  Context& context_;
  const client::Registry& registry_ = context_.registry;
  const client::RegistryLayout& layout_ = registry_.layout();
  DepartedNodes departed_;
  net::Timer timer_{context_.loop, [this] { remove_departed(); }};
};

std::vector<Route> AgentPart::routes() {
  const auto bind = [this](void (AgentPart::*serve)(Exchange&) const) {
    return [this, serve](Exchange& exchange) { (this->*serve)(exchange); };
  };
  Route beat{"PUT", kHeartbeatPath, Route::Kind::kWrite, bind(&AgentPart::heartbeat)};
  beat.bypass = {layout_.prefix, bind(&AgentPart::renew)};
  Route ask{"PUT", kRightsPath, Route::Kind::kRead, bind(&AgentPart::rights)};
  Route write{"PUT", kPublishPath, Route::Kind::kWrite, bind(&AgentPart::publish)};
  beat.fails_without_leader = ask.fails_without_leader = write.fails_without_leader = true;
  const auto dns = [this](Exchange& exchange) {
    const auto may_see = [&](const Record& record) {
      return exchange.rights().reads_all || exchange.rights().may_read(record.key);
    };
    const Result<std::string> reply = context_.backend.answer_dns(exchange.request(), may_see);
    if (!reply) return exchange.refuse(400, reply.error().message);
    exchange.reply(200, "application/dns-message", *reply);
  };
  return {beat, ask, write, {"PUT", kDnsPath, Route::Kind::kRead, dns}};
}

void AgentPart::rights(Exchange& exchange) const {
  Body body(exchange);
  Json all = Json::array();
  for (const Json& path : body.json) {
    if (!path.is_string()) return exchange.refuse(400, "The body must be a list of paths");
    const std::string key = layout_.prefix + path.get<std::string>();
    const Rights& rights = exchange.rights();
    all.push_back((rights.may_read(key) ? kMayRead : 0) |
                  (rights.may_write(key) && rights.may_plan(key) ? kMayWrite : 0));
  }
  if (!body.is_refused()) exchange.reply_json(text_of(all));
}

void AgentPart::heartbeat(Exchange& exchange) const {
  Body body(exchange);
  const Fields fields(body.json, body.error);
  Claim claim{fields.text("Node"), fields.text("ID"), fields.text("Address"), 0,
              fields.flag("Insists")};
  const std::optional<uint64_t> digest = fields.number("Digest");
  if (claim.name.empty() || claim.id.empty() || claim.address.empty()) {
    fields.reject("Node, ID and Address", "given");
  } else if (std::max({claim.name.size(), claim.id.size(), claim.address.size()}) > kNameBytesMax) {
    fields.reject("Node, ID and Address", fmt::format("at most {} bytes long", kNameBytesMax));
  }
  if (body.is_refused()) return;
  const std::optional<std::string> name = free_name_for(registry_, claim);
  if (!name || (claim.insists && *name != claim.name)) {
    return exchange.refuse(409, fmt::format("Another machine has the node name {}; stop its agent, "
                                            "or choose another name",
                                            claim.name));
  }
  claim.name = *name;
  // Two machines have one id if the folder of an agent was copied.
  const client::RegistryNode* node = registry_.node(claim.name);
  if (node != nullptr && is_alive(*node) && node->address() != claim.address &&
      node->address() != fields.text("FormerAddress")) {
    return exchange.refuse(409, fmt::format("{} runs at {}", kTwinWords, node->address()));
  }
  registry::Edit edit(registry_);
  registry::Draft& draft = edit.draft(layout_.node_key(claim.name));
  take_checks(fields.find("Checks"), fields, node, draft);
  draft.stored.clear();
  if (const Json* meta = fields.find("Meta")) draft.stored["meta"] = *meta;
  draft_claim(edit, layout_, claim);
  if (const Json* tagged = fields.find("TaggedAddresses")) {
    const auto is_text = [](const Json& each) { return each.is_string(); };
    if (!tagged->is_object() || !std::all_of(tagged->begin(), tagged->end(), is_text)) {
      fields.reject("TaggedAddresses", "an object of strings");
    }
    draft.stored["consul"]["tagged_addresses"] = *tagged;
  }
  if (body.is_refused()) return;
  Json reply = heartbeat_reply(claim.name, digest);
  if (!fields.flag("IsKnown"))
    reply["FormerNodes"] = former_nodes(registry_, claim, exchange.rights());
  const bool is_deferred = fields.flag("Defers") && node != nullptr && node->has_agent() &&
                           !is_alive(*node) && reply.contains("Instances");
  if (is_deferred) reply["IsDeferred"] = true;
  Result<registry::Plan> plan =
      is_deferred ? edit.finish() : plan_heartbeat(edit, registry_, claim.name);
  if (const Status fits = plan ? registry::check_sizes(*plan, context_.backend) : ok(); !fits) {
    plan = tl::unexpected(fits.error());
  }
  // The node's sessions must not end because its checks do not fit.
  if (!plan && node != nullptr && is_alive(*node)) {
    return exchange.call(
        {renewal_of(layout_, claim.name)},
        [&exchange, why = plan.error()](const resp::Value&) { exchange.refuse(400, why.message); });
  }
  if (!plan) return exchange.refuse(400, plan.error().message);
  // The registry may be in the middle of a transaction when the plan is done.
  registry::run_plan(exchange, layout_, std::move(*plan),
                     [&exchange, text = text_of(reply)] { exchange.reply_json(text); });
}

// A node must not fail because this member's copy loads or lags.
void AgentPart::renew(Exchange& exchange) const {
  Body body(exchange);
  const Fields fields(body.json, body.error);
  const std::string node = fields.text("Node");
  if (!fields.flag("IsKnown")) return;
  exchange.call({renewal_of(layout_, node)}, [this, &exchange, node](const resp::Value& renewed) {
    if (renewed.integer == 1) exchange.reply_json(text_of(heartbeat_reply(node, std::nullopt)));
  });
}

Json AgentPart::heartbeat_reply(const std::string& node, std::optional<uint64_t> digest) const {
  Json reply{{"Node", node}, {"Datacenter", context_.config.consul.datacenter}};
  if (!digest) return reply;
  for (const Member& member : context_.backend.members()) {
    if (member.self) reply["Member"] = member.address.text();
    if (member.nearby && !member.down) reply["Members"].push_back(member.address.text());
  }
  reply["IsWhole"] = true;
  std::vector<std::pair<const Record*, uint64_t>> published;
  uint64_t sum = 0;
  if (const client::RegistryNode* found = registry_.node(node)) {
    for (const auto& [id, instance] : found->instances) {
      if (!instance->is_of_agent) continue;
      sum += published.emplace_back(instance, fingerprint_of_record(*instance)).second;
    }
  }
  if (sum == *digest) return reply;
  Json& instances = reply["Instances"] = Json::array();
  for (const auto& [instance, fingerprint] : published) {
    instances.push_back(
        {{"Service", instance->service}, {"ID", instance->id}, {"Fingerprint", fingerprint}});
  }
  return reply;
}

void AgentPart::publish(Exchange& exchange) const {
  Body body(exchange);
  const Fields fields(body.json, body.error);
  const std::string names[] = {fields.text("Service"), fields.text("ID"), fields.text("Node")};
  const Json* value = fields.find("Value");
  if (std::ranges::any_of(names, &std::string::empty)) {
    fields.reject("Service, ID and Node", "given");
  }
  if (value != nullptr && !(value->is_object() && value->contains("host"))) {
    fields.reject("Value", "an instance");
  }
  if (body.is_refused()) return;
  const std::string key = layout_.instance_key(names[0], names[1], names[2]);
  registry::Edit edit(registry_);
  Json reply = true;
  if (value != nullptr) {
    registry::Draft& draft = edit.draft(key);
    draft.stored = value->get<Json::object_t>();
    draft.stored.erase("checks");
    if (fields.flag("KeepsTags") && draft.origin != nullptr) {
      reply = {{"Tags", draft.origin->tags}};
      set_tags(draft.stored, reply["Tags"]);
    }
    take_checks(value->contains("checks") ? &value->at("checks") : nullptr, fields,
                registry_.node(names[2]), draft);
  } else if (const Record* record = registry_.string_at(key); record && record->is_of_agent) {
    edit.remove(*record);
  }
  if (body.is_refused()) return;
  Result<registry::Plan> plan = edit.finish();
  if (!plan) return exchange.refuse(400, plan.error().message);
  registry::run_plan(exchange, layout_, std::move(*plan),
                     [&exchange, text = text_of(reply)] { exchange.reply_json(text); });
}

// A plan that fails is made again at the next look.
void AgentPart::remove_departed() {
  if (!context_.backend.leads() || !context_.mirror->is_loaded()) return departed_.forget();
  if (!context_.mirror->is_ready()) return;
  std::set<std::string, std::less<>> members;
  for (const Member& member : context_.backend.members()) members.insert(node_id_of(member));
  for (registry::Plan& plan : departed_.look(registry_, members, context_.loop.now())) {
    registry::run_plan(context_.own_link, context_.registry.layout(), std::move(plan),
                       [](const auto&) {});
  }
}

}  // namespace

std::unique_ptr<Part> make_part(Context& context) {
  return std::make_unique<AgentPart>(context);
}

}  // namespace kvorum::consul::agents
