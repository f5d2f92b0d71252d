#include "frontend/consul/registry/plans.h"

#include <algorithm>
#include <utility>

#include "frontend/consul/exchange.h"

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
    if ARGV[at + 1] == 'RENEW' then
      if pass == 2 and redis.acl_check_cmd(unpack(ARGV, at + 1, last)) then
        redis.call(unpack(ARGV, at + 1, last))
      end
    elseif pass == 2 then
      redis.call(unpack(ARGV, at + 1, last))
    elseif not redis.acl_check_cmd(unpack(ARGV, at + 1, last)) then
      return redis.error_reply('NOPERM this user may not run ' .. ARGV[at + 1])
    end
    at = last + 1
  end
end
)";

const client::Script& plan_script() {
  static const client::Script script(kPlanScript);
  return script;
}

struct PlanCall {
  explicit PlanCall(const Plan& plan) : arguments{std::to_string(plan.expected.size())} {
    for (const auto& [key, value] : plan.expected) {
      keys.push_back(key);
      arguments.push_back(value);
    }
    for (const client::Request& command : plan.commands) {
      if (!plan.expected.contains(command[1])) keys.push_back(command[1]);
      add(command);
    }
    // Their keys are not declared, because a user who may not write those would be refused.
    for (const client::Request& command : plan.restarts) add(command);
  }

  void add(const client::Request& command) {
    arguments.push_back(std::to_string(command.size()));
    arguments.insert(arguments.end(), command.begin(), command.end());
  }

  client::Request keys;
  client::Request arguments;
};

// The registry will never have a value that is no record, so another attempt would fail again.
bool holds_other_data(const client::RegistryLayout& layout, std::string_view key,
                      const resp::Value& value) {
  if (value.is_null() || !key.starts_with(layout.prefix)) return false;
  const auto record = Record::parse(layout, {key, layout.prefix.size(), value.text});
  return record == nullptr || record->kind == Record::Kind::kOther;
}

}  // namespace

Status check_sizes(const Plan& plan, const Backend& backend) {
  const auto is_large = [](const client::Request& command) {
    return command[0] == "SET" && command[2].size() > client::kInstanceBytesMax;
  };
  if (backend.has_large_nodes() || std::ranges::none_of(plan.commands, is_large)) return ok();
  return fail("The checks of a node may take only 16 KiB until the cluster's upgrade is finished");
}

// A plan without commands runs too, so that a user who may not write is refused.
void run_plan(Exchange& exchange, const client::RegistryLayout& layout, Plan plan,
              std::function<void()> done) {
  if (std::optional<client::Request> renewal = std::exchange(plan.renewal, std::nullopt)) {
    return exchange.call({std::move(*renewal)}, [&exchange, &layout, rest = std::move(plan),
                                                 then = std::move(done)](const resp::Value& reply) {
      reply.integer == 1 && !rest.outlasts_renewal ? then()
                                                   : run_plan(exchange, layout, rest, then);
    });
  }
  const PlanCall call(plan);
  if (call.keys.empty()) return done();
  const auto on_reply = [&exchange, &layout, then = std::move(done)](const resp::Value& reply) {
    if (reply.elements.size() != 2) return then();
    const std::string& key = reply.elements[0].text;
    if (!holds_other_data(layout, key, reply.elements[1])) return exchange.start_over();
    exchange.refuse(409, fmt::format("The key {} holds other data; choose another ID", key));
  };
  exchange.eval(plan_script(), call.keys, call.arguments, on_reply);
}

void run_plan(client::LoginLink& link, const client::RegistryLayout& layout, Plan plan,
              PlanDone done) {
  if (std::optional<client::Request> renewal = std::exchange(plan.renewal, std::nullopt)) {
    return link.call({std::move(*renewal)}, [&link, &layout, rest = std::move(plan),
                                             then = std::move(done)](const auto& outcome) {
      // The commands can do without RENEW, which the user may lack.
      if (!outcome && !outcome.error().lacks_access()) return then(tl::unexpected(outcome.error()));
      const bool is_renewed = outcome && (*outcome)->integer == 1;
      is_renewed && !rest.outlasts_renewal ? then(true) : run_plan(link, layout, rest, then);
    });
  }
  const PlanCall call(plan);
  const auto on_reply = [&layout, then = std::move(done)](const auto& outcome) {
    if (!outcome) return then(tl::unexpected(outcome.error()));
    const std::vector<resp::Value>& conflict = (*outcome)->elements;
    if (conflict.size() != 2) return then(true);
    if (!holds_other_data(layout, conflict[0].text, conflict[1])) return then(false);
    then(tl::unexpected(
        client::Error{{fmt::format("the key {} holds other data", conflict[0].text)}}));
  };
  link.eval(plan_script(), call.keys, call.arguments, on_reply);
}

}  // namespace kvorum::consul::registry
