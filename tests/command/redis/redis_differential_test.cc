// Sends random commands, generated from a seed, to a real redis-server and to kvorum. Every reply
// must have the same bytes. Excluded is what cannot be the same: the order of KEYS and of sets,
// cursors of SCAN, payloads of DUMP, and the encoding of strings that were edited in place. Times
// to live may differ by the time that passed between the two calls.
#include <algorithm>
#include <cstdlib>
#include <regex>

#include "base/clock.h"
#include "command/introspection/command_introspection.h"
#include "command/parse.h"
#include "redis_commands.h"
#include "resp/reply_parser.h"
#include "tests/base/prerequisite.h"
#include "tests/base/sanitized.h"
#include "tests/command/command_fixture.h"
#include "tests/command/memory_store.h"
#include "tests/command/redis_process.h"

namespace kvorum::command::testing {

namespace {

// A COUNT that no generated set reaches.
constexpr std::string_view kAllElements = "1000000";

bool is_command(const Words& args, std::initializer_list<std::string_view> names) {
  return std::ranges::find(names, args[0]) != names.end();
}

// Whether a call of SORT has one correct order. Otherwise Redis returns equal weights in any order,
// or the elements of a set.
bool has_order(const Words& args) {
  const auto has = [&](std::string_view word) {
    return std::ranges::any_of(args, [&](const std::string& arg) { return is_word(arg, word); });
  };
  if (!has("by")) return true;
  if (has("alpha")) return args[1][0] == 'l' && !has("limit");
  return args[1][0] == 'l' || args[1][0] == 'n' || args[1][0] == 'o' || has("store");
}

// Whether redis-server could wait for long, because a random argument came after the timeout.
bool may_wait(const Words& args) {
  if (!is_command(args, {"BLPOP", "BRPOP", "BLMOVE", "BRPOPLPUSH", "BZPOPMIN", "BZPOPMAX"})) {
    return false;
  }
  const std::optional<double> seconds = parse_double(args.back());
  return seconds && *seconds >= 0 && args.back() != "0.001";
}

// Replies that cannot be compared: a small integer's time to live may expire between the two calls;
// SCAN has other cursors and another order; Redis has more databases; some replies are random.
bool comparable(const Words& args) {
  if (may_wait(args)) return false;
  if (is_command(args, {"HRANDFIELD", "SPOP", "SRANDMEMBER", "ZRANDMEMBER"}) && args.size() > 1 &&
      args[1] != "none") {
    return args.size() > 2 && (args[2] == "0" || args[2][0] == 'a' || args[2] == kAllElements);
  }
  if (is_command(args, {"SORT", "SORT_RO"}) && args.size() > 1 && !has_order(args)) return false;
  // Redis 7.0 and 7.2 have different messages if an id is missing.
  if (is_command(args, {"XREAD", "XREADGROUP"})) {
    const auto streams = std::ranges::find(args, "STREAMS");
    if ((args.end() - streams) % 2 == 0) return false;
    // The id + is newer than Redis 7.0.
    if (std::find(streams, args.end(), "+") != args.end()) return false;
  }
  // Redis allocates memory for all that it may find.
  if (is_command(args, {"XAUTOCLAIM"}) && std::ranges::count(args, "9223372036854775") > 0) {
    return false;
  }
  // Redis 7.2 refuses this rank.
  if (is_command(args, {"LPOS"}) && std::ranges::find(args, "-9223372036854775808") != args.end()) {
    return false;
  }
  // Redis 8.8 added AGGREGATE COUNT.
  constexpr std::string_view kCounts[] = {"AGGREGATE", "COUNT"};
  if (std::search(args.begin(), args.end(), std::begin(kCounts), std::end(kCounts)) != args.end())
    return false;
  // These have an option since Redis 7.2.
  if (is_command(args, {"ZRANK", "ZREVRANK"}) && args.size() > 3) return false;
  // The encoding of a string that was edited.
  if (is_command(args, {"OBJECT"}) && args.size() > 2 && args[2].starts_with('k')) return false;
  if (is_command(args, {"SET", "GETEX", "SETEX", "PSETEX", "EXPIRE", "PEXPIRE", "RESTORE"})) {
    return std::ranges::none_of(args, [](const std::string& arg) {
      return arg == "1" || arg == "2" || arg == "3" || arg == "5" || arg == "10" || arg == "100";
    });
  }
  return true;
}

resp::Value parsed(const std::string& reply) {
  resp::ReplyParser parser;
  parser.feed(reply);
  return **parser.next();
}

void sort_elements(resp::Value& value) {
  for (resp::Value& element : value.elements) sort_elements(element);
  std::ranges::sort(value.elements, {}, &resp::Value::text);
}

std::string sorted(const std::string& reply) {
  resp::Value value = parsed(reply);
  sort_elements(value);
  return resp::to_string(value);
}

// Whether the reply has elements in no particular order.
bool is_unordered(const Words& args) {
  return is_command(
      args, {"KEYS", "SMEMBERS", "SINTER", "SUNION", "SDIFF", "SSCAN", "SPOP", "SRANDMEMBER"});
}

// Redis 7.0 has only one encoding of lists, and keeps the encoding of a string that was edited.
bool same_encoding(const std::string& ours, const std::string& theirs) {
  const auto are = [&](std::string_view a, std::string_view b) {
    return ours.find(a) != std::string::npos && theirs.find(b) != std::string::npos;
  };
  return are("listpack", "quicklist") || are("embstr", "raw");
}

// A reply of XINFO GROUPS without the numbers of consumers.
std::string without_consumers(const std::string& reply) {
  static const std::regex kNumbers("consumers\r\n:[0-9]+");
  return std::regex_replace(reply, kNumbers, "");
}

// The same without the counters that Redis 8 corrects.
std::string without_progress(const std::string& reply) {
  static const std::regex kCounters("(entries-read|lag)\r\n[^\r]+");
  return std::regex_replace(reply, kCounters, "");
}

// True if the replies are the same, apart from the time that passed between them.
bool same(const Words& args, const std::string& ours, const std::string& theirs) {
  if (ours == theirs) return true;
  const bool is_page = is_command(args, {"SSCAN"}) && args.back() != kAllElements;
  if (is_unordered(args) && !is_page) return sorted(ours) == sorted(theirs);
  if (is_command(args, {"OBJECT"}) && same_encoding(ours, theirs)) return true;
  if (is_command(args, {"TTL", "EXPIRETIME", "PTTL", "PEXPIRETIME"})) {
    if (ours[0] != ':' || theirs[0] != ':') return false;
    const int64_t a = std::atoll(ours.c_str() + 1);
    const int64_t b = std::atoll(theirs.c_str() + 1);
    const int64_t slack = args[0].starts_with('P') ? 5000 : 5;
    return a > 0 && b > 0 && std::abs(a - b) <= slack;
  }
  // Here they run as in a transaction, in Redis they wait until their timeout.
  if (is_command(args, {"BLMOVE", "BRPOPLPUSH"}) && ours == "$-1\r\n") return theirs == "*-1\r\n";
  // Since Redis 7.2, XCLAIM and XAUTOCLAIM create the consumer even if they claim nothing.
  if (is_command(args, {"XINFO"})) return without_consumers(ours) == without_consumers(theirs);
  if (is_command(args, {"XGROUP"})) return ours[0] == ':' && theirs[0] == ':';
  // Keys that are due count until they are removed.
  if (is_command(args, {"DBSIZE"})) return ours[0] == ':' && theirs[0] == ':';
  // MEMORY USAGE returns another size, and Redis also measures due keys.
  if (is_command(args, {"MEMORY"})) return ours[0] != '-' && theirs[0] == ':';
  if (is_command(args, {"OBJECT"}) && args.size() > 1 && args[1] == "IDLETIME") {
    return ours.starts_with("-ERR Idle time is not tracked") && theirs[0] == ':';
  }
  // Redis keeps a string that was edited raw.
  if (is_command(args, {"OBJECT"}) && theirs == "$3\r\nraw\r\n") return ours[0] == '$';
  if (is_command(args, {"SCAN", "SSCAN"})) return ours[0] == '*' && theirs[0] == '*';
  return false;
}

std::string shown(const Words& args) {
  std::string text;
  for (const std::string& arg : args) {
    resp::Value value;
    value.type = resp::Value::Type::kBulk;
    value.text = arg;
    text += resp::to_string(value) + " ";
  }
  return text;
}

class RedisDifferential : public ::testing::TestWithParam<resp::Protocol> {
 protected:
  explicit RedisDifferential(StoreKind kind = StoreKind::kMemory) : held_(kind) {}

  void SetUp() override {
    KVORUM_NEEDS(RedisProcess::available(), "redis-server");
    redis_.emplace();
    run_.protocol = GetParam();
    if (GetParam() == resp::Protocol::kResp3) redis_->ask({"HELLO", "3"});
  }

  void compare(const Words& args) {
    run_.now = clock_.wall_ms();
    if (args[0] == "SELECT") {
      if (redis_->ask(args) == "+OK\r\n") database_ = static_cast<uint32_t>(std::stoul(args[1]));
      return;
    }
    // In Redis, SORT fails if the last number that any command has read was out of range.
    if (is_command(args, {"SORT", "SORT_RO"})) redis_->ask({"INCRBYFLOAT", "none", "x"});
    const std::string ours = run_.raw(in_database(database_, args));
    const std::string theirs = redis_->ask(args);
    // Level 9 has Redis 7.0's counters. tests/clients/layouts_test.py compares today's with
    // Redis 8.
    const bool corrected =
        args[0] == "XINFO" && run_.applied().configuration->level.has_later_options();
    EXPECT_TRUE(corrected ? same(args, without_progress(ours), without_progress(theirs))
                          : same(args, ours, theirs))
        << shown(args) << "\nours:   " << readable(ours) << "\ntheirs: " << readable(theirs);
  }

  void compare_random_commands(int commands);
  void compare_large_collections(uint64_t size, int rounds);

  std::optional<RedisProcess> redis_;
  uint32_t database_ = 0;
  TestStore held_;
  storage::Store& store_ = held_.get();
  CommandRunner run_{store_};
  SystemClock clock_;
};

class EvictingRedisDifferential : public RedisDifferential {
 protected:
  EvictingRedisDifferential() : RedisDifferential(StoreKind::kEvicting) {}
};

void RedisDifferential::compare_random_commands(int commands) {
  uint64_t seed = 1;
  if (const char* chosen = std::getenv("KVORUM_SEED")) seed = std::strtoull(chosen, nullptr, 10);
  RedisCommands generator(seed);
  for (int i = 0; i < commands && !HasFailure(); ++i) {
    const Words args = generator.command();
    if (comparable(args)) compare(args);
  }
  EXPECT_FALSE(HasFailure()) << "seed " << seed;
}

TEST_P(RedisDifferential, AnswersRandomCommandsAsRedisDoes) {
  KVORUM_NEEDS(redis_->is_reference(), "Redis 7.0");
  compare_random_commands(scaled(10'000, 10'000, 2500));
}

TEST_P(RedisDifferential, AnswersRandomCommandsAsRedisDoesAtLevel9) {
  KVORUM_NEEDS(redis_->is_reference(), "Redis 7.0");
  held_.set_feature_level(kSites);
  compare_random_commands(scaled(10'000, 10'000, 2500));
}

TEST_P(EvictingRedisDifferential, AnswersRandomCommandsAsRedisDoes) {
  KVORUM_NEEDS(redis_->is_reference(), "Redis 7.0");
  compare_random_commands(scaled(10'000, 4000, 1000));
}

TEST_P(RedisDifferential, AnswersTransactionsAsRedisDoes) {
  KVORUM_NEEDS(redis_->is_reference(), "Redis 7.0");
  RedisCommands generator(7);
  for (int i = 0; i < 400 && !HasFailure(); ++i) {
    std::vector<Words> commands;
    while (commands.size() < 1 + generator.below(5)) {
      Words args = generator.command();
      const std::vector<std::string_view> views(args.begin(), args.end());
      const CommandSpec* spec = test_table().find(views);
      const bool queued = spec != nullptr && test_table().refusal(spec, views).empty();
      if (args[0] == "SELECT" || args[0] == "OBJECT") continue;
      const bool timed =
          is_command(args, {"TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME", "MEMORY", "DBSIZE"});
      if (queued && !timed && !is_unordered(args) && args[0] != "SCAN" && comparable(args)) {
        commands.push_back(std::move(args));
      }
    }
    redis_->ask({"MULTI"});
    std::string text;
    for (const Words& args : commands) {
      redis_->ask(args);
      text += shown(args) + "\n";
    }
    run_.now = clock_.wall_ms();
    const std::string ours = run_.exec(commands);
    EXPECT_EQ(ours, readable(redis_->ask({"EXEC"}))) << text;
  }
}

// In these, # is a random number below the size of the collections.
constexpr std::string_view kLargeLines[] = {"LPOP l #",
                                            "RPOP l #",
                                            "LMPOP 1 l RIGHT COUNT #",
                                            "LTRIM l # -1",
                                            "LTRIM l 10 #",
                                            "LREM l 0 #",
                                            "LREM l -2 #",
                                            "LINSERT l AFTER # x",
                                            "LSET l # #",
                                            "LINDEX l -#",
                                            "LRANGE l # #",
                                            "LPOS l # RANK -1 COUNT 0",
                                            "SORT l ALPHA DESC LIMIT # 50",
                                            "SORT t LIMIT # # STORE sorted",
                                            "LRANGE sorted 0 -1",
                                            "ZPOPMIN z #",
                                            "ZPOPMAX z #",
                                            "ZREMRANGEBYRANK z # #",
                                            "ZREMRANGEBYSCORE z # #",
                                            "ZRANK z #",
                                            "ZREVRANK y #",
                                            "ZCOUNT z # #",
                                            "ZRANGE z # # WITHSCORES",
                                            "ZRANGE z # # REV",
                                            "ZINCRBY z # #",
                                            "ZRANGEBYSCORE z # +inf LIMIT # 20",
                                            "ZRANGESTORE y z # -1",
                                            "ZUNIONSTORE y 3 z t u",
                                            "ZINTERSTORE y 2 z t AGGREGATE MAX",
                                            "ZDIFFSTORE y 4 z t u none",
                                            "ZRANGE y 0 -1 WITHSCORES",
                                            "ZUNION 2 z u WEIGHTS 2 3 WITHSCORES",
                                            "ZINTERCARD 2 z t LIMIT #",
                                            "COPY z y REPLACE",
                                            "SUNIONSTORE v t u",
                                            "SINTERSTORE v t u",
                                            "SDIFFSTORE v t u none",
                                            "SMEMBERS v",
                                            "SUNION t u",
                                            "SPOP u 1000000",
                                            "XTRIM x MAXLEN #",
                                            "XTRIM x MINID 1-#",
                                            "XLEN x",
                                            "XREADGROUP GROUP g c COUNT # STREAMS x >",
                                            "XAUTOCLAIM x g d 0 0 COUNT # JUSTID",
                                            "XPENDING x g",
                                            "XREVRANGE x + - COUNT #"};

void RedisDifferential::compare_large_collections(uint64_t size, int rounds) {
  run_.work_limits.bulk_rows_max = 0;
  RedisCommands generator(11);
  const auto number = [&] { return std::to_string(1 + generator.below(size)); };
  const auto add = [&](Words command, uint64_t numbers) {
    while (numbers-- > 0) command.push_back(number());
    compare(command);
  };
  compare(words("XGROUP CREATE x g 0 MKSTREAM"));
  for (uint64_t i = 0; i < size; ++i) compare({"XADD", "x", "1-*", "f", number()});
  std::vector<std::string_view> lines(std::begin(kLargeLines), std::end(kLargeLines));
  for (int round = 0; round < rounds && !HasFailure(); ++round) {
    add({"RPUSH", "l"}, 2 * size);
    add({"ZADD", "z"}, 2 * size);
    add({"SADD", "t"}, size / 2);
    add({"SADD", "u"}, size / 2);
    for (size_t i = 0; i < lines.size() && !HasFailure(); ++i) {
      std::swap(lines[i], lines[i + generator.below(lines.size() - i)]);
      Words args = words(lines[i]);
      for (std::string& arg : args) {
        if (arg.ends_with('#')) arg.replace(arg.size() - 1, 1, number());
      }
      compare(args);
    }
  }
}

TEST_P(RedisDifferential, AnswersOnLargeCollectionsAsRedisDoes) {
  KVORUM_NEEDS(redis_->is_reference(), "Redis 7.0");
  compare_large_collections(static_cast<uint64_t>(scaled(40'000, 8000, 3000)), scaled(6, 2, 1));
}

TEST_P(EvictingRedisDifferential, AnswersOnLargeCollectionsAsRedisDoes) {
  KVORUM_NEEDS(redis_->is_reference(), "Redis 7.0");
  compare_large_collections(static_cast<uint64_t>(scaled(8000, 1000, 400)), scaled(2, 1, 1));
}

TEST_P(RedisDifferential, RefusesOtherTypesAsRedisDoes) {
  KVORUM_NEEDS(redis_->is_reference(), "Redis 7.0");
  compare({"RPUSH", "l", "x"});
  for (std::string_view line :
       {"SETBIT l 1 1", "SETBIT l 1 2", "GETBIT l 1", "GETBIT l x", "BITCOUNT l", "BITCOUNT l x",
        "BITPOS l 1", "BITPOS l 2", "BITOP OR d l", "BITOP OR d none l", "BITFIELD l",
        "BITFIELD l SET u8 0 1", "BITFIELD l SET u8 0 x", "BITFIELD_RO l GET u8 0", "PFADD l",
        "PFCOUNT l", "PFCOUNT none l", "PFMERGE l", "PFMERGE none l"}) {
    compare(words(line));
  }
}

// Each restores what the other dumps.
TEST_P(RedisDifferential, ExchangesDumps) {
  RedisCommands generator(3);
  for (int i = 0; i < 200; ++i) {
    const std::string element = "e" + std::to_string(i);
    compare({"SET", "k" + element, generator.value()});
    compare({"HSET", "h" + std::to_string(i % 10), element, generator.value()});
    compare({"HSET", "large", element, std::string(generator.below(100), 'x')});
  }
  for (const resp::Value& found : parsed(redis_->ask({"KEYS", "*"})).elements) {
    const std::string& key = found.text;
    const std::string ours = parsed(run_.raw({"DUMP", key})).text;
    const std::string theirs = parsed(redis_->ask({"DUMP", key})).text;
    EXPECT_EQ(run_.run({"RESTORE", "copy", "0", theirs, "REPLACE"}), "OK") << key;
    EXPECT_EQ(redis_->ask({"RESTORE", "copy", "0", ours, "REPLACE"}), "+OK\r\n") << key;
    const Words read = {key.starts_with('k') ? "GET" : "HGETALL", "copy"};
    EXPECT_EQ(sorted(run_.raw(read)), sorted(redis_->ask(read))) << key;
    EXPECT_EQ(run_.run({"OBJECT", "ENCODING", "copy"}),
              readable(redis_->ask({"OBJECT", "ENCODING", "copy"})));
  }
}

TEST_P(RedisDifferential, DescribesCommandsAsRedisDoes) {
  KVORUM_NEEDS(redis_->is_reference(), "Redis 7.0");
  for (const CommandSpec* row : test_table().rows()) {
    // Containers have other subcommands, some rows have a note or an option since Redis 7.2, and
    // one command does not exist in Redis. Redis does not say where SORT finds its keys.
    constexpr std::string_view kDiffer[] = {
        "set",      "getex", "xadd",    "delifeq", "dump",    "bitfield", "pfcount", "zrank",
        "zrevrank", "sort",  "sort_ro", "eval",    "eval_ro", "fcall",    "fcall_ro"};
    const bool differs = std::holds_alternative<Container>(row->handler) ||
                         std::ranges::find(kDiffer, row->name) != std::end(kDiffer);
    if (differs) continue;
    std::string ours;
    resp::ReplyWriter reply(ours, GetParam());
    command_info(test_table(), std::vector<std::string_view>{"COMMAND", "INFO", row->name}, reply);
    const std::string theirs = redis_->ask({"COMMAND", "INFO", std::string(row->name)});
    const bool is_newer = row->since >= "7.2" && theirs.find(row->name) == std::string::npos;
    EXPECT_TRUE(ours == theirs || is_newer) << row->name << "\n" << ours << "\n" << theirs;
  }
}

INSTANTIATE_TEST_SUITE_P(In, RedisDifferential,
                         ::testing::Values(resp::Protocol::kResp2, resp::Protocol::kResp3),
                         [](const auto& info) {
                           return info.param == resp::Protocol::kResp2 ? "Resp2" : "Resp3";
                         });
INSTANTIATE_TEST_SUITE_P(In, EvictingRedisDifferential, ::testing::Values(resp::Protocol::kResp2),
                         [](const auto&) { return "Resp2"; });

}  // namespace

}  // namespace kvorum::command::testing
