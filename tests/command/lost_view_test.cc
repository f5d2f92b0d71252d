// The engine may give up a view at any moment. The read then sees a newer state, or nothing at all.
// It must end without harm, and its caller gets an error instead of a part of the reply.

#include <gtest/gtest.h>

#include "command/executable.h"
#include "command_fixture.h"
#include "memory_store.h"
#include "state/keyspace.h"

namespace kvorum::command::testing {
namespace {

// Shows `first` for some accesses, and `later` from then on.
class LostView final : public storage::View {
 public:
  LostView(View& first, View& later, int accesses)
      : first_(first), later_(later), left_(accesses) {}
  bool consistent() const override { return left_ >= 0; }

  std::optional<storage::Record> get(std::string_view key) override { return next().get(key); }
  std::optional<storage::KeyHeader> header(std::string_view key) override {
    return next().header(key);
  }
  void for_each(std::string_view prefix, const Visit& visit) override {
    next().for_each(prefix, visit);
  }
  void for_each_from(std::string_view start, const Visit& visit) override {
    next().for_each_from(start, visit);
  }
  void for_each_created_before(std::optional<EventId> before, const VisitCreated& visit) override {
    next().for_each_created_before(before, visit);
  }
  void for_each_due(UnixMillis now, const VisitDue& visit) override {
    next().for_each_due(now, visit);
  }
  UnixMillis first_deadline() override { return next().first_deadline(); }
  std::optional<std::string> random_key(uint64_t random) override {
    return next().random_key(random);
  }
  void for_each_history(EventId, const VisitHistory&) override {}
  void for_each_history_back(EventId, const VisitHistory&) override {}
  std::optional<std::string_view> element(std::string_view key) override {
    return next().element(key);
  }
  void for_each_element(std::string_view start, const VisitElement& visit) override {
    next().for_each_element(start, visit);
  }
  void for_each_element_back(std::string_view end, const VisitElement& visit) override {
    next().for_each_element_back(end, visit);
  }
  const storage::AppliedState& applied_state() override { return first_.applied_state(); }

 private:
  View& next() { return --left_ < 0 ? later_ : first_; }

  View& first_;
  View& later_;
  int left_;
};

void add_large_collections(storage::Store& store, const std::vector<std::string_view>& changes) {
  CommandRunner run(store);
  run("XGROUP CREATE x g 0 MKSTREAM");
  std::vector<Words> commands;
  for (int i = 1; i <= 300; ++i) {
    const std::string number = std::to_string(i);
    commands.push_back({"HSET", "h", number, "v"});
    commands.push_back({"SADD", "s", number});
    commands.push_back({"ZADD", "z", number, number});
    commands.push_back({"RPUSH", "l", number + std::string(100, ' ')});
    commands.push_back({"XADD", "x", number, "f", "v"});
  }
  run.exec(commands);
  run("SETRANGE b 1000 first");
  run("SETRANGE b 5000 last");
  run("XREADGROUP GROUP g c COUNT 20 STREAMS x >");
  for (std::string_view change : changes)
    ASSERT_FALSE(run(change).starts_with("(error)")) << change;
}

// clang-format off
constexpr std::string_view kReadsOfLostViews[] = {
    "HRANDFIELD h", "HRANDFIELD h -3 WITHVALUES", "HRANDFIELD h 3", "HRANDFIELD h 200", "HGETALL h",
    "HSCAN h 0", "HTTL h FIELDS 1 7", "SRANDMEMBER s", "SRANDMEMBER s -3", "SRANDMEMBER s 3",
    "SMEMBERS s", "SINTER s s", "SSCAN s 0", "ZRANDMEMBER z", "ZRANDMEMBER z -3 WITHSCORES",
    "ZRANDMEMBER z 3", "ZRANK z 250", "ZRANGE z 200 280 WITHSCORES", "ZRANGE z 5 20 REV",
    "ZCOUNT z 20 250", "ZLEXCOUNT z [1 [3", "ZRANGEBYSCORE z 1 290 LIMIT 200 5", "ZUNION 2 z s",
    "ZSCAN z 0", "LINDEX l 150", "LINDEX l -2", "LRANGE l 100 -3", "LPOS l 7 RANK -1",
    "SORT_RO l ALPHA", "SORT_RO z BY nosort LIMIT 200 5", "XRANGE x - +", "XREVRANGE x + - COUNT 2",
    "XREAD STREAMS x 5", "XREAD STREAMS x +", "XPENDING x g", "XPENDING x g - + 9 c",
    "XPENDING x g - + 9", "XINFO STREAM x", "XINFO STREAM x FULL", "XINFO GROUPS x",
    "XINFO CONSUMERS x g", "DUMP h", "DUMP s", "DUMP z", "DUMP l", "DUMP x", "MEMORY USAGE l",
    "OBJECT ENCODING z", "SCAN 0", "KEYS *", "RANDOMKEY", "GET b", "GETRANGE b 1001 1030",
    "GETRANGE b 1002 -2", "GETBIT b 8001", "BITCOUNT b", "BITPOS b 1 2000", "DUMP b",
    "FETCHALL b*", "FETCHALL [a,z)"};
// clang-format on

void read_while_views_are_lost(storage::Store& later) {
  MemoryStore first;
  add_large_collections(first, {});
  const auto first_reader = first.new_reader();
  const auto later_reader = later.new_reader();
  storage::View& first_view = first_reader->begin();
  storage::View& later_view = later_reader->begin();
  std::vector<Words> commands;
  for (std::string_view line : kReadsOfLostViews) {
    commands.push_back(words(line));
    commands.push_back(words(fmt::format("EVAL_RO pcall(redis.call,unpack(ARGV)) 0 {}", line)));
  }
  for (const Words& command : commands) {
    const std::string line = fmt::format("{}", fmt::join(command, " "));
    const std::vector<std::string_view> args(command.begin(), command.end());
    const CommandSpec* spec = test_table().find(args);
    ASSERT_NE(spec, nullptr) << line;
    bool lost = true;
    int accesses = 0;
    for (; lost && accesses < 30; ++accesses) {
      LostView view(first_view, later_view, accesses);
      Keyspace keys(view, 1, 1);
      std::string out;
      resp::ReplyWriter reply(out, resp::Protocol::kResp2);
      run_read(read_of(*spec), keys, args, reply);
      lost = !view.consistent();
      ASSERT_EQ(readable(out) == fmt::format("(error) {}", kViewLost), lost) << line << ": " << out;
    }
    EXPECT_GT(accesses, 2) << line;
  }
  first_reader->end();
  later_reader->end();
}

TEST(LostViews, StopAScriptThatCatchesErrors) {
  MemoryStore store;
  add_large_collections(store, {});
  const auto reader = store.new_reader();
  storage::View& whole = reader->begin();
  LostView view(whole, whole, 10);
  Keyspace keys(view, 1, 1);
  const std::vector<std::string_view> args = {
      "EVAL_RO", "for i = 1, 1000 do pcall(redis.call, 'LLEN', 'l') end", "0"};
  std::string out;
  resp::ReplyWriter reply(out, resp::Protocol::kResp2);
  run_read(read_of(*test_table().find(args)), keys, args, reply);
  EXPECT_GT(keys.hits(), 0u);
  EXPECT_LE(keys.hits(), 10u);
  reader->end();
}

TEST(LostViews, ThatShowNothingEndReadsWithoutHarm) {
  MemoryStore empty;
  read_while_views_are_lost(empty);
}

TEST(LostViews, ThatShowANewerStateEndReadsWithoutHarm) {
  MemoryStore later;
  add_large_collections(
      later, {"SPOP s 299", "ZPOPMIN z 170", "ZPOPMAX z 100", "LPOP l 155", "RPOP l 100",
              "LSET l 0 short", "XGROUP DELCONSUMER x g c", "XTRIM x MAXLEN 0", "HDEL h 7",
              "APPEND b more", "SETBIT b 99999 1"});
  read_while_views_are_lost(later);
}

}  // namespace
}  // namespace kvorum::command::testing
