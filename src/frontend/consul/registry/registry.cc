#include "frontend/consul/registry/registry.h"

#include "client/instance.h"
#include "frontend/consul/exchange.h"
#include "frontend/consul/registry/queries.h"
#include "frontend/consul/registry/updates.h"

namespace kvorum::consul::registry {

namespace {

// ARGV = the number of expected values, those values, then each command after its length.
// Returns null, or the first key with another value, and that value. A script is not rolled back,
// so it checks all permissions before its first write.
constexpr std::string_view kPlanScript = R"(
local expected = tonumber(ARGV[1])
for i = 1, expected do
  local value = redis.call('GET', KEYS[i])
  if value ~= (ARGV[i + 1] ~= '' and ARGV[i + 1]) then return {KEYS[i], value} end
end
for pass = 1, 2 do
  local at = expected + 2
  while ARGV[at] do
    local last = at + ARGV[at]
    if pass == 2 then
      redis.call(unpack(ARGV, at + 1, last))
    elseif not redis.acl_check_cmd(unpack(ARGV, at + 1, last)) then
      return redis.error_reply('NOPERM this user may not run ' .. ARGV[at + 1])
    end
    at = last + 1
  end
end
)";

void confirm(Exchange& exchange) {
  if (exchange.request().path.starts_with("/v1/catalog/")) return exchange.reply_json("true");
  exchange.reply_empty();
}

class Registry final : public Part, public NodeHealth {
 public:
  explicit Registry(Context& context) : context_(context) {}

 private:
  std::vector<Route> routes() override;
  void clear() override { topics_.clear(); }
  void apply(const client::Change&) override {}
  void commit(bool loaded) override {
    if (loaded) topics_.set_loaded_at(context_.mirror->revision());
  }
  bool has_node(std::string_view node) const override { return registry_.node(node) != nullptr; }
  std::optional<client::Health> health_of(std::string_view node,
                                          std::string_view check_id) const override;

  void update(Exchange& exchange, std::string_view path) const;
  void execute(Exchange& exchange, const Plan& plan) const;
  void on_conflict(Exchange& exchange, const std::string& key, const resp::Value& value) const;

  Context& context_;
  client::Registry& registry_ = context_.registry;
  Topics topics_{registry_, context_.waits};
  const client::Script script_{kPlanScript};
};

std::vector<Route> Registry::routes() {
  std::vector<Route> all = query_routes(context_, topics_);
  for (const std::string_view path : update_paths()) {
    const auto serve = [this, path](Exchange& exchange) { update(exchange, path); };
    all.push_back({"PUT", path, Route::Kind::kWrite, serve});
  }
  return all;
}

std::optional<client::Health> Registry::health_of(std::string_view node,
                                                  std::string_view check_id) const {
  const Node* found = registry_.node(node);
  if (found == nullptr) return std::nullopt;
  if (check_id == kAgentCheck && !found->is_of_catalog() && !found->has_agent())
    return client::Health::kPassing;
  const auto owner = found->check_owners.find(check_id);
  if (owner == found->check_owners.end()) return std::nullopt;
  return owner->second->check(check_id)->state().health;
}

void Registry::update(Exchange& exchange, std::string_view path) const {
  const Caller caller(registry_, context_.config, exchange.rights(), exchange.endpoints());
  auto plan = plan_update(path, caller, exchange.request());
  if (!plan) return exchange.refuse(plan.error().status, plan.error().message);
  if (!plan->renewal) return execute(exchange, *plan);
  std::vector<client::Request> renewal(1, *plan->renewal);
  exchange.call(std::move(renewal),
                [this, &exchange, otherwise = std::move(*plan)](const resp::Value& renewed) {
                  if (renewed.integer == 1 && !otherwise.has_new_output) return confirm(exchange);
                  execute(exchange, otherwise);
                });
}

// A plan without commands runs too, so that a user who may not write is refused.
void Registry::execute(Exchange& exchange, const Plan& plan) const {
  client::Request keys;
  client::Request arguments{std::to_string(plan.expected.size())};
  for (const auto& [key, value] : plan.expected) {
    keys.push_back(key);
    arguments.push_back(value);
  }
  for (const client::Request& command : plan.commands) {
    if (!plan.expected.contains(command[1])) keys.push_back(command[1]);
    arguments.push_back(std::to_string(command.size()));
    arguments.insert(arguments.end(), command.begin(), command.end());
  }
  if (keys.empty()) return confirm(exchange);
  exchange.eval(script_, keys, arguments, [this, &exchange](const resp::Value& reply) {
    if (reply.elements.size() != 2) return confirm(exchange);
    on_conflict(exchange, reply.elements[0].text, reply.elements[1]);
  });
}

// The registry will never have a value that is no record, so another attempt would fail again.
void Registry::on_conflict(Exchange& exchange, const std::string& key,
                           const resp::Value& value) const {
  const std::string& prefix = context_.config.services.prefix;
  if (value.is_null() || !key.starts_with(prefix)) return exchange.start_over();
  const auto record = Record::parse(registry_.layout(), {key, prefix.size(), value.text});
  if (record != nullptr && record->kind != Record::Kind::kOther) return exchange.start_over();
  exchange.refuse(409, fmt::format("The key {} holds other data; choose another ID", key));
}

}  // namespace

std::unique_ptr<Part> make_part(Context& context) {
  auto part = std::make_unique<Registry>(context);
  context.node_health = part.get();
  return part;
}

}  // namespace kvorum::consul::registry
