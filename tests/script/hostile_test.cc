#include "script_fixture.h"

namespace kvorum::script {
namespace {

// Each would take minutes or gigabytes if its work were not counted.
TEST_F(ScriptTest, ExcessiveScriptsAreStoppedAndCannotCatchIt) {
  for (const char* source : {
           "while true do pcall(function() while true do end end) end",
           "xpcall(error, function() while true do end end)",
           "while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
           "local function f() return f() end f()",
           "while true do s = s .. s end",
           "pcall(string.rep, 'x', 2e9)",
           "while true do string.rep('', 2e9) end",
           "while true do local t = s .. 'y' end",
           "while true do local t = s < s end",
           "while true do s:upper() end",
           "local n = ('1'):rep(1e5) while true do local t = n + 1 end",
           "s:find('.-.-.-.-.-y')",
           "('a'):rep(40):find(('a?'):rep(40) .. ('a'):rep(40) .. 'b')",
           "s:gsub('', s)",
           "table.insert({}, -2e9, 1)",
           "local t = {} for i = 1, 1e9 do table.insert(t, 1, i) end",
           "local t = {} for i = 1, 1e9 do t[i] = {} end",
           "while true do collectgarbage() end",
           "load(math.random)",
           "loadstring('local a return a' .. (' or a'):rep(2e4))",
           "s = 'nan(' .. s for i = 1, 100 do tonumber(s) end",
           "local t = {s} for i = 1, 60 do t = {t, t} end cjson.encode(t)",
           "cjson.encode_sparse_array(false, 0) cjson.encode({[2e9] = 1})",
           "local t = {s} for i = 1, 14 do t = {t, t, t, t} end cmsgpack.pack(t)",
           "local t = {} t[1] = t t[2] = t return t",
           "while true do redis.call('set', 'big', s) end",
           "while true do redis.call('publish', 'c', s) end",
           "while true do redis.call('setrange', 'big', 8e6, 'x') end",
           "for i = 1, 1000 do redis.call('set', i, i) end for i = 1, 200 do redis.call('swapdb', "
           "0, 1) end",
           "for i = 1, 5000 do redis.call('randomkey') end",
       }) {
    const std::string prelude = "redis.call('set', 'k', 1) local s = ('x'):rep(1000):rep(500); ";
    EXPECT_THAT(eval(prelude + source), HasSubstr("has changed nothing")) << source;
    EXPECT_EQ(run("DBSIZE"), "0") << source;
  }
}

// Lua calls a handler that fails some 200 times, each time from where it has failed.
TEST_F(ScriptTest, HandlersOfErrorsDoNotMultiplyRecursion) {
  limits_ = {.script_steps_max = 100'000'000, .script_bytes_max = 256 << 20};
  for (const FeatureLevel level : {kScripts, kFeatureLevelMax}) {
    store_.set_feature_level(level);
    for (const char* failure : {
             R"(cmsgpack.unpack(('\145'):rep(990)))",
             R"(cmsgpack.unpack(('\145'):rep(990) .. '\129\192\1'))",
             "cjson.decode(('['):rep(990))",
             "local t = {} t[1] = t cjson.encode(t)",
             "assert(loadstring(('return function() '):rep(190)))",
             "string.gsub('a', '%', '')",
         }) {
      const std::string handler = fmt::format("local function h() {} end ", failure);
      EXPECT_EQ(eval(handler + "return select(2, xpcall(h, h))"), R"("error in error handling")")
          << failure;
    }
  }
}

TEST_F(ScriptTest, AnErrorReachesTheNearestCatcher) {
  EXPECT_EQ(eval("local function fail() error('a', 0) end "
                 "return select(2, xpcall(function() "
                 "  local _, p = pcall(fail) "
                 "  local _, c = coroutine.resume(coroutine.create(fail)) "
                 "  local _, x = xpcall(fail, string.upper) "
                 "  error(p .. c .. x, 0) "
                 "end, function(e) return e .. '!' end))"),
            R"("aaA!")");
}

TEST_F(ScriptTest, DangerousScriptsGetErrors) {
  for (const char* source : {
           "local function f() return 1 + f() end f()",
           "local function f() string.gsub('a', 'a', f) end f()",
           "local function f() coroutine.wrap(f)() end f()",
           "coroutine.yield()",
           "getmetatable('').__index = function(s, k) return s[k] end return ('x').y",
           "error(setmetatable({}, {__index = error, __tostring = error}))",
           "error()",
           "assert(loadstring(('('):rep(1e4)))",
           "assert(loadstring(string.dump(function() end)))",
           "unpack({}, -2147483648, 2147483647)",
           "cjson.decode_max_depth(1e9) cjson.decode(('['):rep(1e5))",
           "cjson.encode_max_depth(1e9) local t = {} t[1] = t cjson.encode(t)",
           "cmsgpack.unpack(('\\145'):rep(1e5))",
           "cmsgpack.unpack('\\221\\255\\255\\255\\255')",
           "struct.unpack('c2147483647', 'x')",
           "return io",
           "return os.execute('true')",
           "return require",
           "return debug",
           "return dofile",
           "redis.call('eval', 'return 1', 0)",
           "redis.call('\\0db\\0\\0\\0\\99set', 'k', 'v')",
       }) {
    const std::string reply = eval(source);
    EXPECT_THAT(reply, ::testing::StartsWith("(error) ERR")) << source;
    EXPECT_THAT(reply, ::testing::Not(HasSubstr("Error compiling"))) << source;
  }
  EXPECT_EQ(eval("return bit.tohex(255, -2147483648)"), "\"000000FF\"");
  EXPECT_THAT(run.run({"FUNCTION", "LOAD", "#!lua name=l\nwhile true do end"}), HasSubstr("steps"));
}

}  // namespace
}  // namespace kvorum::script
