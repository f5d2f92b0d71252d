#include "checks/plan.h"

namespace kvorum::checks {

namespace {

constexpr const char* kStepNames[] = {"unchanged", "value", "field",  "member", "lacks",
                                      "set",       "del",   "orphan", "hdel",   "srem"};

// ARGV = fence key, seen, wanted, revision, {number of steps, {kind, key, name, value}}
constexpr std::string_view kPlanScript = R"lua(
local call, revision = redis.call, tonumber(ARGV[4])
local function is(key, kind) return call('TYPE', key).ok == kind end
local function text(key) return is(key, 'string') and call('GET', key) end
local function is_old(page)
  local entry = page[2][1]
  return not entry or tonumber(entry[3]:match('%d+')) <= revision
end

local steps = {}
function steps.unchanged(key) return not is(key, 'string') or is_old(call('FETCH', key)) end
function steps.value(key, _, value) return text(key) == value end
function steps.field(key, name, value)
  return is(key, 'hash') and call('HGET', key, name) == value
end
function steps.member(key, name) return is(key, 'set') and call('SISMEMBER', key, name) == 1 end
function steps.lacks(key, name)
  if is(key, 'hash') then return not call('HGET', key, name) end
  local pattern = key:gsub('[%*%?%[%]\\]', '\\%0')
  return not is(key, 'set') or is_old(call('FETCHALL', pattern, 'COUNT', 1, 'NOVALUES'))
end
function steps.set(key, _, value) return call('SET', key, value) end
function steps.del(key) return call('DEL', key) end
function steps.orphan(key, name) return not is(name, 'none') or call('DEL', key) end
function steps.hdel(key, name) return call('HDEL', key, name) end
function steps.srem(key, name) return call('SREM', key, name) end

local fence, seen, wanted = ARGV[1], ARGV[2], ARGV[3]
if seen ~= 'unfenced' and (not steps.unchanged(fence) or (seen ~= '' and not text(fence))) then
  return {}
end
if wanted ~= seen then steps[wanted == '' and 'del' or 'set'](fence, '', wanted) end
local function run(first, last)
  for i = first, last, 4 do
    if not steps[ARGV[i]](ARGV[i + 1], ARGV[i + 2], ARGV[i + 3]) then return 0 end
  end
  return 1
end
local done, at = {}, 5
while ARGV[at] do
  local last = at + 4 * tonumber(ARGV[at])
  local _, result = pcall(run, at + 1, last)
  done[#done + 1] = type(result) == 'table' and result.err or result
  at = last + 1
end
return done
)lua";

}  // namespace

size_t Plan::bytes() const {
  size_t sum = 0;
  for (const auto* steps : {&conditions, &writes}) {
    for (const Step& step : *steps) {
      sum += sizeof step + step.key.size() + step.name.size() + step.value.size();
    }
  }
  return sum;
}

std::string_view plan_script() {
  return kPlanScript;
}

std::vector<std::string> plan_arguments(const Fence& fence, uint64_t revision,
                                        const std::vector<Plan>& plans) {
  std::vector<std::string> all{fence.key, fence.seen, fence.wanted, std::to_string(revision)};
  for (const Plan& plan : plans) {
    all.push_back(std::to_string(plan.conditions.size() + plan.writes.size()));
    for (const auto* steps : {&plan.conditions, &plan.writes}) {
      for (const auto& [kind, key, name, value] : *steps) {
        all.insert(all.end(), {kStepNames[static_cast<size_t>(kind)], key, name, value});
      }
    }
  }
  return all;
}

}  // namespace kvorum::checks
