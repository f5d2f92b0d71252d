// What scripts pay for, and what they may do, from the level kAnySize on.

#include "base/feature_level.h"
#include "script/cost_model.h"
#include "script_fixture.h"

namespace kvorum::script {
namespace {

constexpr const char* kTooManySteps = "scripts.max_steps";

// Each has few instructions, but takes far longer than its limit of steps stands for.
TEST_F(ScriptTest, WorkInsideOfLuaIsCharged) {
  limits_.script_steps_max = 400'000;
  for (const char* source : {
           // empty slots, rehashing, collisions, the length, metamethods
           "local t = list(2 ^ 14) for i = 2, #t do t[i] = nil end for i = 1, 500 do next(t, 1) "
           "end",
           "local t = list(2 ^ 14) for i = 1, 2000 do t[-i] = nil t[-i - 8] = 1 end",
           "local t = {} for i = 1, 1024 do t[-i] = 1 end "
           "for i = 1, 500 do t[-i] = nil t[-i - 1024] = 1 end",
           "local t, step = {}, 2 ^ 32 - 1 for i = 1, 2000 do t[2 ^ 52 + i * step] = 1 end",
           "local t = {} for i = 1, 1000 do t[i] = 1 end for i = 1, 2e5 do local n = #t end",
           "local t = {} for i = 1, 90 do t = setmetatable({}, {__index = t}) end "
           "for i = 1, 1e4 do local x = t.x end",
           // many values or registers
           "(function(...) for i = 1, 500 do select('#', ...) end end)(unpack(list(7000)))",
           "loadstring('for i = 1, 1e5 do local a' .. (', a'):rep(190) .. ' a = 1 end')()",
           "loadstring('local a = \"\" for i = 1, 3e3 do local b = a' .. ('..a'):rep(148) .. "
           "' end')()",
           // errors
           "local f = loadstring('local a if a then ' .. ('a = 1 '):rep(5e3) .. 'end return a.b') "
           "for i = 1, 500 do pcall(f) end",
           "local f = loadstring('error(\"x\")', ('n'):rep(2e5)) for i = 1, 500 do pcall(f) end",
           "local function f(n) if n > 0 then return 1 + f(n - 1) end "
           "for i = 1, 500 do getfenv(5000) end return 0 end f(5000)",
           // the collector, cjson
           "local t = {} for i = 1, 5e3 do t[i] = {} end for i = 1, 200 do collectgarbage() end",
           "local t, weak = {}, {__mode = ('x'):rep(2e5)} "
           "for i = 1, 500 do t[i] = setmetatable({}, weak) end collectgarbage()",
           "local s = (' '):rep(1e5) .. 1 for i = 1, 50 do cjson.decode(s) end",
       }) {
    const std::string prelude =
        "local function list(n) local t = {} for i = 1, n do t[i] = i end return t end; ";
    EXPECT_THAT(eval(prelude + source), HasSubstr(kTooManySteps)) << source;
  }
}

TEST_F(ScriptTest, CommandsThatChangeAndReturnLittleAreChargedForTheirWork) {
  limits_.script_steps_max = 100'000'000;
  eval(R"(for i = 1, 3000 do
    redis.call('rpush', 'list', ('x'):rep(50) .. i)
    redis.call('sadd', 'odd', 2 * i + 1)
    redis.call('sadd', 'even', 2 * i)
  end
  redis.call('pfadd', 'log', 1))");
  limits_.script_steps_max = 70'000;
  const auto repeat = [this](const std::string& call) {
    return eval("for i = 1, 50 do redis.call(" + call + ") end");
  };
  for (const char* call :
       {"'pfmerge', 'log', 'log'", "'lrem', 'list', 0, 'none'",
        "'linsert', 'list', 'before', 'none', 1", "'sinterstore', 'both', 'odd', 'even'",
        "'zinterstore', 'both', 2, 'odd', 'even'", "'sintercard', 2, 'odd', 'even'"}) {
    EXPECT_THAT(repeat(call), HasSubstr(kTooManySteps)) << call;
  }
  // This one finds its element at once.
  EXPECT_EQ(eval("for i = 1, 20 do redis.call('lrem', 'list', 1, ('x'):rep(50) .. i) end"),
            "(nil)");
}

TEST_F(ScriptTest, ABillionStepsPayForThreeMillionSimpleCalls) {
  constexpr uint64_t kCalls = 1500;
  limits_.script_steps_max =
      kAnySizeCosts.meter_steps(1'000'000'000) / 3'000'000 * kCalls / 2;  // doubled
  for (const char* call : {"'set', 'key:' .. i, i", "'get', 'key:' .. i", "'incr', 'n'",
                           "'hset', 'hash', i, i", "'sadd', 'set', i", "'rpush', 'list', i"}) {
    EXPECT_EQ(eval(fmt::format("for i = 1, {} do redis.call({}) end", kCalls, call)), "(nil)")
        << call;
  }
}

TEST_F(ScriptTest, ChargesDoNotDependOnWhetherEventsAreWanted) {
  const std::string work = R"(
    redis.call('setrange', 's', 200000, 'x') redis.call('append', 's', 'y')
    redis.call('setbit', 's', 9, 1) redis.call('pfadd', 'p', 1)
    for i = 1, 130 do redis.call('sadd', 'set', i) end
    redis.call('rename', 'set', 'other') redis.call('del', 's', 'p', 'other'))";
  const uint64_t steps = steps_of(work);
  EXPECT_LT(steps, 1U << 19);
  run.want_events = false;
  EXPECT_EQ(steps_of(work), steps);
}

TEST_F(ScriptTest, EmptyingATableWithNextIsLinear) {
  EXPECT_EQ(eval(R"(
    local work, done = {}, 0
    for i = 1, 10000 do work['id' .. i] = true end
    while next(work) do
      work[next(work)] = nil
      done = done + 1
      if done % 2000 == 0 then work[done] = true end
    end
    return done)"),
            "10005");
}

TEST_F(ScriptTest, LongNamesThatDifferInACounterDoNotCollide) {
  EXPECT_EQ(eval("local t, rest = {}, ('x'):rep(300) "
                 "for i = 1, 5000 do t[rest .. (10000 + i) .. 'y'] = i end return 1"),
            "1");
}

// Below kAnySize, Lua's own code runs.
TEST_F(ScriptTest, TablesHaveTheOrderAndLengthThatLuaGivesThem) {
  const std::string work = R"(
    math.randomseed(7)
    local seen = {}
    for round = 1, 60 do
      local t = round % 2 == 0 and {} or {1, nil, 3, x = 1}
      for i = 1, 5 * round do
        local n = math.random(2 * round)
        local keys = {n, n, #t + 1, 'k' .. n, n / 4, -n, n % 2 == 0, 0, 2 ^ (n % 40)}
        t[keys[math.random(round % #keys + 1)]] = math.random(3) > 1 and i or nil
        seen[#seen + 1] = #t .. tostring(next(t))
      end
      for key, value in pairs(t) do
        seen[#seen + 1] = tostring(key) .. value
        t[key] = nil
        if value % 50 == 0 then collectgarbage() end
      end
    end
    return redis.sha1hex(table.concat(seen, ' ')))";
  limits_.script_steps_max = 100'000'000;
  const std::string ours = eval(work);
  EXPECT_THAT(ours, ::testing::StartsWith("\""));
  store_.set_feature_level(kAnySize.previous());
  EXPECT_EQ(eval(work), ours);
}

TEST_F(ScriptTest, GarbageIsCollectedBeforeItReachesTheLimit) {
  limits_.script_steps_max = 100'000'000;
  EXPECT_EQ(eval("local kept, s = {}, ('x'):rep(1000) for i = 1, 5000 do kept[i] = s .. i end "
                 "for i = 1, 20000 do local garbage = i .. s end return #kept"),
            "5000");
}

TEST_F(ScriptTest, AScriptMayWriteAnyAmount) {
  limits_.script_steps_max = 100'000'000;
  const std::string work =
      "local s = ('x'):rep(1000):rep(1000) for i = 1, 40 do redis.call('set', 'k', s) end";
  EXPECT_EQ(eval(work), "(nil)");
  store_.set_feature_level(kAnySize.previous());
  EXPECT_THAT(eval(work), HasSubstr("would write more than"));
}

TEST_F(ScriptTest, RepliesAndMessagesCountAsMemory) {
  limits_.script_steps_max = 1'000'000'000;
  for (const char* source : {"local t = {} for i = 1, 1000 do t[i] = s end return t",
                             "for i = 1, 1000 do redis.call('publish', 'c', s) end"}) {
    EXPECT_THAT(eval(std::string("local s = ('x'):rep(1e5) ") + source),
                HasSubstr("scripts.max_memory_bytes"));
  }
}

TEST_F(ScriptTest, ALongScriptIsCommittedBeforeTheNextOneCanBeStopped) {
  limits_.script_steps_max = 12'000'000;
  const std::string work =
      "redis.call('incr', 'n') local s = ('x'):rep(1e3):rep(1e3) "
      "for i = 1, ARGV[1] do redis.sha1hex(s) end return 1";
  EXPECT_THAT(apply({{"EVAL", work, "0", "84"}, {"EVAL", work, "0", "999"}}),
              ::testing::ElementsAre("1", HasSubstr(kTooManySteps)));
  EXPECT_EQ(run.parts, 2U);
  EXPECT_EQ(run("GET n"), "\"1\"");
}

}  // namespace
}  // namespace kvorum::script
