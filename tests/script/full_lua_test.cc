// What has_full_lua() allows, and that earlier levels still refuse it.

#include "base/feature_level.h"
#include "script_fixture.h"

namespace kvorum::script {
namespace {

constexpr FeatureLevel kWithFullLua = first_level_with(&FeatureLevel::has_full_lua);

class FullLua : public ScriptTest {
 protected:
  FullLua() { limits_ = {.script_steps_max = 100'000'000, .script_bytes_max = 64 << 20}; }

  // The reply as it is sent, because it may be too deep for the fixture.
  std::string reply_at(FeatureLevel level, const std::string& source, int n = 0) {
    store_.set_feature_level(level);
    const std::string script = fmt::format("local n = {} {}", n, source);
    command::BatchBuilder batch;
    batch.set_work_limits(limits_);
    batch.add(std::vector<std::string_view>{"EVAL", script, "0"});
    return run.apply(batch.take()).front();
  }

  bool works(FeatureLevel level, const std::string& source, int n = 0) {
    return reply_at(level, source, n).find("-ERR") == std::string::npos;
  }

  void expect_largest(FeatureLevel level, const std::string& source, int n) {
    EXPECT_TRUE(works(level, source, n)) << source << " with " << n;
    EXPECT_FALSE(works(level, source, n + 1)) << source << " with " << n + 1;
  }

  void expect_limits(const std::string& source, int before, int now) {
    expect_largest(kWithFullLua.previous(), source, before);
    expect_largest(kWithFullLua, source, now);
  }
};

TEST_F(FullLua, AScriptChangesGlobalsForItsOwnRun) {
  const std::string untouched =
      "assert(redis.call and cjson.encode and type(KEYS) == 'table' and not coroutine.added and "
      "not rawget(_G, 'added') and #math == 0 and getmetatable(math) and "
      "getmetatable(_G).__index and ('x').rep) ";
  for (const char* change :
       {"redis = 1", "KEYS = 1", "type = 1 assert(type == 1)", "redis.call = nil",
        "coroutine.added = 1", "collectgarbage() cjson.encode = nil", "rawset(_G, 'added', 1)",
        "table.insert(math, 1)", "setmetatable(_G, {}) added = 1", "setmetatable(math, nil)",
        "getmetatable(_G).__index = nil", "getmetatable('').__index = {}"}) {
    for (const FeatureLevel level : {kScripts, kWithFullLua, kWithFullLua}) {
      EXPECT_EQ(reply_at(level, untouched + change), "$-1\r\n") << change;
    }
    for (const FeatureLevel level : {kRedis8, kWithFullLua.previous()}) {
      EXPECT_THAT(reply_at(level, change), HasSubstr("readonly table")) << change;
    }
  }
}

TEST_F(FullLua, ACommandTakesAllThatUnpackReturns) {
  const std::string list = "local t = {} for i = 1, n do t[i] = i end ";
  expect_limits(list + "return redis.call('del', unpack(t))", 7993, 7999);
  expect_limits(list + "return redis.pcall('mget', 'a', 'b', unpack(t))", 7990, 7999);
}

TEST_F(FullLua, CallsNestUpToTheLimitOfLua) {
  expect_limits("local function f(k) return k == 0 and 0 or 1 + f(k - 1) end return f(n)", 16382,
                19998);
}

TEST_F(FullLua, RepliesNestAsInRedis) {
  const auto nested = [](const char* level) {
    return fmt::format("local t = 1 for i = 1, n do t = {} end return t", level);
  };
  expect_limits(nested("{t}"), 1000, 7994);
  expect_limits(nested("{map = {a = t}}"), 1000, 2664);
  expect_limits(nested("{map = {[t] = 1}}"), 1000, 1998);
  expect_limits(nested("{set = {[t] = 1}}"), 1000, 2664);
}

TEST_F(FullLua, MessagePackFillsTheStack) {
  expect_limits(R"(cmsgpack.unpack(('\1'):rep(n)))", 7998, 7999);
  expect_limits(R"(cmsgpack.unpack_limit(('\1'):rep(n), n, 0))", 7996, 7998);
  expect_limits(R"(cmsgpack.unpack(('\129\1'):rep(n) .. '\1'))", 1000, 3999);
  expect_limits(R"(cmsgpack.unpack(('\129'):rep(n) .. ('\1'):rep(n + 1)))", 1000, 7997);
}

TEST_F(FullLua, ALibraryLoadsWithTheSameVersionAtEachLevel) {
  const std::string library =
      "#!lua name=l\nlocal seen = redis.REDIS_VERSION .. ' ' .. redis.REDIS_VERSION_NUM "
      "redis.register_function('f', function() return {seen, redis.REDIS_VERSION} end)";
  store_.set_feature_level(kWithFullLua.previous());
  EXPECT_EQ(run.run({"FUNCTION", "LOAD", library}), R"("l")");
  store_.set_feature_level(kWithFullLua);
  EXPECT_EQ(apply({{"FCALL", "f", "0"}}).front(), R"(["7.2.0 459264", "7.4.0"])");
}

TEST_F(FullLua, OnlyMemoryLimitsAPattern) {
  for (const char* item : {"a?b", "a*b", ".-b"}) {
    const std::string source = fmt::format("return #('ab'):rep(n):match(('{}'):rep(n))", item);
    expect_largest(kWithFullLua.previous(), source, 999);
    EXPECT_EQ(reply_at(kWithFullLua, source, 100'000), ":200000\r\n");
  }
  limits_.script_bytes_max = 1 << 20;
  EXPECT_THAT(eval("string.find('', ('.-'):rep(5e4))"), HasSubstr("scripts.max_memory_bytes"));
}

// Lua stores equal strings once, so only the command's reply is too large.
TEST_F(FullLua, WhatAScriptPopsMustFitItsMemory) {
  constexpr FeatureLevel kBounded = first_level_with(&FeatureLevel::has_bounded_scripts);
  limits_.script_bytes_max = 1 << 20;
  store_.set_feature_level(kBounded.previous());
  for (int i = 0; i < 220; ++i) apply({{"RPUSH", "list", std::string(20'000, 'x')}});
  const std::string pop = "return #redis.call('LPOP', 'list', n)";
  EXPECT_EQ(reply_at(kBounded.previous(), pop, 100), ":100\r\n");
  EXPECT_THAT(reply_at(kBounded, pop, 100), HasSubstr("scripts.max_memory_bytes"));
  EXPECT_EQ(reply_at(kBounded, pop, 20), ":20\r\n");
  EXPECT_EQ(reply_at(kBounded, "return redis.call('LLEN', 'list')"), ":100\r\n");
}

TEST_F(FullLua, AFunctionHasAllTheConstantsThatLuaAllows) {
  std::string source = "return #{";
  for (int i = 1; i < 262'143; ++i) source += fmt::format("'k{}',", i);
  EXPECT_THAT(reply_at(kWithFullLua.previous(), source + "}"), HasSubstr("at most 2097152"));
  EXPECT_EQ(reply_at(kWithFullLua, source + "}"), ":262142\r\n");
  EXPECT_THAT(reply_at(kWithFullLua, source + "'x'}"), HasSubstr("constant table overflow"));
  EXPECT_THAT(reply_at(kWithFullLua, std::string(8 << 20, ' ')), HasSubstr("at most 8388608"));
}

TEST_F(FullLua, TheClockAdvancesEquallyInEachRun) {
  const std::string source = "while os.clock() < 0.001 do n = n + 1 end assert(n > 0) return n";
  EXPECT_FALSE(works(kWithFullLua.previous(), source));
  const std::string first = reply_at(kWithFullLua, source);
  EXPECT_THAT(first, ::testing::StartsWith(":"));
  limits_.script_steps_max /= 2;
  EXPECT_EQ(reply_at(kWithFullLua, source), first);
}

}  // namespace
}  // namespace kvorum::script
