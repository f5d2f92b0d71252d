#include "tests/sim/clients/scripts.h"

#include "script/digest.h"
#include "tests/sim/clients/writes.h"

namespace kvorum::sim {

namespace {

// About half of the calls that use up to this much exceed their limit.
constexpr uint64_t kLoopsMax = 200'000;
constexpr uint64_t kHeldBytesMax = 80'000;

// RANDOMKEY avoids database 0, where it could draw the key that makes a member's state wrong. It
// costs any number of steps while keys are due, so light calls leave it out.
constexpr std::string_view kLuaWork = R"(
local used = false
local function work(keys, args)
  if used or rawget(_G, 'left') then return 'a variable has survived' end
  used = true
  pcall(rawset, _G, 'left', true)
  local call, tables = redis.call, {}
  call('HINCRBY', keys[1], args[1], 1)
  call('INCR', 'scripts:total')
  call('PUBLISH', 'scripts', args[1])
  call('SADD', 'scripts:pool', 'a', 'b', 'c', 'd')
  local seen = {math.random(1e9), table.concat(call('TIME')), call('SPOP', 'scripts:pool'),
    tostring({}), collectgarbage('count'), call('GET', 'scripts:seen') or ''}
  for i = 1, 6 do tables[{}] = i end
  for _, i in pairs(tables) do table.insert(seen, i) end
  call('SELECT', 1)
  if args[2] + args[3] > 0 then table.insert(seen, call('RANDOMKEY') or '') end
  call('SELECT', 0)
  call('SET', 'scripts:seen', redis.sha1hex(table.concat(seen, ' ')))
  pcall(function()
    for i = 1, args[2] do end
    local piece = ('0123456789'):rep(100)
    for i = 1, args[3], #piece do tables[i] = piece .. i end
  end)
  if args[4] == 'raise' then error('raised', 0) end
  return 'done'
end
)";

std::string script_source() {
  return fmt::format("{}return work(KEYS, ARGV)", kLuaWork);
}

std::string library_source() {
  return fmt::format("#!lua name=sim{}redis.register_function('work', work)", kLuaWork);
}

bool names_limit(std::string_view reply, uint64_t limit, std::string_view unit) {
  return reply.starts_with(fmt::format("ERR the script needs more than {} {}", limit, unit));
}

}  // namespace

command::WorkLimits work_limits_at(raft::NodeId node) {
  const uint64_t step = node.value() % 10;
  return {.script_steps_max = 30'000 + 7000 * step, .script_bytes_max = 60'000 - 4000 * step};
}

Task Scripts::draw(raft::NodeId node) {
  if (world_.one_in(6)) return {.commands = {change_catalog()}};
  if (world_.one_in(4)) return transaction(node);
  const uint64_t number = calls_.size();
  Task task{.commands = {draw_call(node)}, .may_fail = true};
  task.answered = [this, number](const Words& reply) {
    calls_[number].fate = fate_of(number, reply.at(0));
  };
  task.refused = [this, number] { calls_[number].fate = Fate::kRefused; };
  return task;
}

Words Scripts::change_catalog() {
  if (world_.one_in(4)) return {world_.chance(50) ? "SCRIPT" : "FUNCTION", "FLUSH"};
  if (world_.one_in(3)) return {"SCRIPT", "LOAD", script_source()};
  return {"FUNCTION", "LOAD", "REPLACE", library_source()};
}

Words Scripts::draw_call(raft::NodeId node) {
  Call call{.limits = work_limits_at(node)};
  if (world_.one_in(4)) call.loops = world_.random(kLoopsMax);
  if (world_.one_in(4)) call.bytes = world_.random(kHeldBytesMax);
  call.raises = world_.one_in(8);
  Words words = {"FCALL", "work"};
  const uint64_t die = world_.random(3);
  if (die == 0) words = {"EVAL", script_source()};
  if (die == 1) words = {"EVALSHA", std::string(script::digest_of(script_source()).text())};
  words.insert(words.end(),
               {"1", "scripts:calls", element_text(calls_.size()), std::to_string(call.loops),
                std::to_string(call.bytes), call.raises ? "raise" : "return"});
  calls_.push_back(call);
  return words;
}

// A call that is stopped takes the writes of the other one with it. Only the node with the client
// executes the read between them, which must not change the random numbers of the second.
Task Scripts::transaction(raft::NodeId node) {
  const uint64_t first = calls_.size();
  Task task{.commands = {draw_call(node), {"SRANDMEMBER", "scripts:pool"}, draw_call(node)},
            .may_fail = true};
  task.answered = [this, first](const Words& reply) {
    if (reply.size() == 1) {
      const uint64_t suspect = calls_[first].is_light() ? first + 1 : first;
      calls_[first].fate = calls_[first + 1].fate = fate_of(suspect, reply[0]);
      return;
    }
    calls_[first].fate = fate_of(first, reply.at(0));
    calls_[first + 1].fate = fate_of(first + 1, reply.back());
  };
  task.refused = [this, first] { calls_[first].fate = calls_[first + 1].fate = Fate::kRefused; };
  return task;
}

Fate Scripts::fate_of(uint64_t number, std::string_view reply) const {
  const Call& call = calls_[number];
  if (reply.starts_with(call.raises ? "ERR raised" : "done")) return Fate::kAcknowledged;
  const bool not_found = reply.starts_with("NOSCRIPT ") || reply == "ERR Function not found";
  const bool stopped =
      !call.is_light() && (names_limit(reply, call.limits.script_steps_max, "steps") ||
                           names_limit(reply, call.limits.script_bytes_max, "bytes"));
  if (!not_found && !stopped && !reply.starts_with(kCrowdedOut)) {
    world_.violated("script {} was answered '{}'", number, reply);
  }
  world_.trace("script {} was answered '{}'", number, reply);
  return Fate::kRefused;
}

void Scripts::published(raft::NodeId node, uint64_t incarnation, std::string_view message) {
  const uint64_t number = number_in(message);
  if (!calls_.at(number).published_by.emplace(node, incarnation).second) {
    world_.violated("n{} delivers the message of script {} twice", node, number);
  }
}

void Scripts::check_final_state(const Workload::Ask& ask) const {
  std::set<uint64_t> recorded;
  for (const std::string& field : ask({"HKEYS", "scripts:calls"})) {
    recorded.insert(number_in(field));
  }
  for (uint64_t number = 0; number < calls_.size(); ++number) {
    check_call(number, recorded.contains(number));
  }
  const Words total = ask({"GET", "scripts:total"});
  const uint64_t counted = total.empty() ? 0 : number_in(total[0]);
  if (counted != recorded.size()) {
    world_.violated("{} scripts were executed {} times", recorded.size(), counted);
  }
}

void Scripts::check_call(uint64_t number, bool recorded) const {
  const Call& call = calls_[number];
  const bool published = !call.published_by.empty();
  if ((call.fate == Fate::kRefused || call.exceeds_limits()) && (recorded || published)) {
    world_.violated("script {} was refused or exceeded a limit, and left its {}", number,
                    recorded ? "writes" : "message");
  }
  if (call.fate == Fate::kAcknowledged && !(recorded && published)) {
    world_.violated("script {} was acknowledged, and lost its {}", number,
                    recorded ? "message" : "writes");
  }
}

}  // namespace kvorum::sim
