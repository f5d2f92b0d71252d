#include <atomic>
#include <fstream>

#include "test_node.h"

namespace kvorum::test {
namespace {

using namespace std::chrono_literals;

constexpr Consistency kAllLevels[] = {Consistency::kDefault, Consistency::kLinearizable,
                                      Consistency::kLease, Consistency::kEventual};

TEST(Operations, ReadTheLastWriteAtEveryLevel) {
  const TestNode node;
  const std::string key("k\0\r\n", 4);
  for (const Consistency level : kAllLevels) {
    EXPECT_EQ(node.get(key, level).value(), std::nullopt);
    for (const std::string& value : {std::string(), key, std::string(100'000, 'v')}) {
      node.put(key, value).value();
      EXPECT_EQ(node.get(key, level).value(), value);
      EXPECT_EQ(node.execute({"STRLEN", key}, level).value().integer, std::ssize(value));
    }
    EXPECT_TRUE(node.remove(key).value());
    EXPECT_FALSE(node.remove(key).value());
  }
}

TEST(Operations, AppearInTheAuditLog) {
  const Folder folder;
  const std::string path = folder.path() + "/audit";
  TestNode node(Options{{"audit.file", path}, {"audit.prefixes", "*"}});
  node.put("k", "v").value();
  node.close();
  std::string text;
  std::getline(std::ifstream(path), text, '\0');
  const char* const wanted = R"("key":"k","command":"set","user":"default","address":"embedded:0")";
  EXPECT_NE(text.find(wanted), std::string::npos) << text;
}

// A repeated read is answered from a copy of the row, which these changes do not touch.
TEST(Operations, RepeatedReadsNoticeChangesOfDatabasesAndDeadlines) {
  const TestNode node;
  const auto expect_value = [&node](const std::optional<std::string>& value) {
    for (int i = 0; i < 3; ++i) EXPECT_EQ(node.get("k", Consistency::kEventual).value(), value);
  };
  node.put("k", "1", {}, {Consistency::kDefault, 1}).value();
  node.put("k", "0").value();
  expect_value("0");
  node.execute({"SWAPDB", "0", "1"}).value();
  expect_value("1");
  node.execute({"FLUSHDB"}).value();
  expect_value(std::nullopt);
  node.put("k", "brief", 50ms).value();
  while (node.execute({"EXISTS", "k"}).value().integer == 1) node.get("k").value();
  EXPECT_EQ(node.get("k").value(), std::nullopt);
}

TEST(Operations, ReturnRepliesOfAnyTypeAndSize) {
  const TestNode node;
  const std::string large(1 << 20, 'x');
  EXPECT_EQ(node.execute({"HSET", "h", "a", "1", "large", large}).value().integer, 2);
  for (const Consistency level : kAllLevels) {
    const Reply fields = node.execute({"HMGET", "h", "a", "b"}, level).value();
    EXPECT_EQ(fields.type, Reply::Type::kArray);
    EXPECT_EQ(fields.elements.at(0).text, "1");
    EXPECT_EQ(fields.elements.at(1).type, Reply::Type::kNull);
    EXPECT_EQ(code_of(node.get("h", level)), Code::kRefused);
  }
  // Too long for the calling thread.
  const auto five = node.execute({"HMGET", "h", "large", "large", "large", "large", "large"});
  EXPECT_TRUE(five.value().elements.at(4).text == large);
}

TEST(Operations, CompareAndSetTellsEmptyFromMissing) {
  const TestNode node;
  EXPECT_FALSE(node.compare_and_set("k", "", "1").value());
  EXPECT_TRUE(node.compare_and_set("k", std::nullopt, "").value());
  EXPECT_FALSE(node.compare_and_set("k", std::nullopt, "2").value());
  EXPECT_TRUE(node.compare_and_set("k", "", "3", 1h).value());
  EXPECT_FALSE(node.compare_and_set("k", "2", "4").value());
  EXPECT_EQ(node.get("k").value(), "3");
  EXPECT_GT(node.execute({"TTL", "k"}).value().integer, 3000);
  node.put("k", "5", 10ms).value();
  EXPECT_TRUE(eventually([&] { return !node.get("k").value(); }));
}

TEST(Operations, ScanInPages) {
  const TestNode node;
  node.execute({"MSET", "a/2", "two", "a/1", "one", "b", "other"}).value();
  node.execute({"SADD", "a/3", "member"}).value();
  for (const Consistency level : kAllLevels) {
    const Page first = node.scan("a/*", 2, {}, level).value();
    ASSERT_EQ(first.entries.size(), 2U);
    EXPECT_EQ(first.entries[0].key, "a/1");
    EXPECT_EQ(first.entries[1].value, "two");
    const Page rest = node.scan("a/*", 2, first.entries[1].key, level).value();
    ASSERT_EQ(rest.entries.size(), 1U);
    EXPECT_EQ(rest.entries[0].type, "set");
  }
}

TEST(Operations, KeepDatabasesApart) {
  const TestNode node;
  const Access third(Consistency::kDefault, 3);
  node.put("k", "old", {}, third).value();
  EXPECT_TRUE(
      node.transact(Transaction().require("k", "old").add({"SET", "k", "3"}), third).value());
  for (const Consistency level : kAllLevels) {
    EXPECT_EQ(node.get("k", level).value(), std::nullopt);
    EXPECT_EQ(node.get("k", {level, 3}).value(), "3");
    EXPECT_EQ(node.scan("*", 9, {}, {level, 3}).value().entries.at(0).key, "k");
    EXPECT_EQ(code_of(node.get("k", {level, 16})), Code::kRefused);
  }
  node.execute({"SWAPDB", "0", "3"}).value();
  for (const Consistency level : kAllLevels) EXPECT_EQ(node.get("k", level).value(), "3");
  node.execute({"FLUSHDB"}).value();
  for (const Consistency level : kAllLevels) EXPECT_EQ(node.get("k", level).value(), std::nullopt);
}

TEST(Operations, WritesKeepTheirOrderBeyondTheLimitOfUnfinishedOnes) {
  const TestNode node(Options{{"server.io_threads", "3"}});
  std::vector<Future<Reply>> started;
  while (started.size() < 12'000) {
    if (started.size() % 3000 == 1) (void)node.put("k", "refused", -1ms);
    started.push_back(node.execute({"INCR", "k"}));
  }
  int64_t expected = 0;
  for (const Future<Reply>& write : started) ASSERT_EQ(write.value().integer, ++expected);
}

TEST(Operations, ReadsNeverMissAWriteThatAnotherThreadHasFinished) {
  const TestNode node(Options{{"server.io_threads", "2"}});
  node.put("k", "0").value();
  std::atomic<int64_t> written{0};
  in_threads(std::size(kAllLevels), [&](size_t thread) {
    for (int round = 0; round < 1000; ++round) {
      if (round % 20 == 0) written = node.execute({"INCR", "k"}).value().integer;
      const int64_t known = written;
      ASSERT_GE(std::stoll(node.get("k", kAllLevels[thread]).value().value_or("-1")), known);
    }
  });
}

TEST(Operations, TransactionsRunOnlyIfAllConditionsHold) {
  const TestNode node;
  node.put("a", "text").value();
  const auto run = [&](const std::optional<std::string>& b) {
    Transaction both;
    both.require("a", "text").require("b", b).add({"INCR", "a"}).add({"INCR", "b"});
    return node.transact(both).value().value_or(std::vector<Reply>());
  };
  EXPECT_TRUE(run("").empty());
  EXPECT_EQ(run(std::nullopt).at(0).type, Reply::Type::kError);
  EXPECT_TRUE(run(std::nullopt).empty());
  EXPECT_EQ(code_of(node.transact(Transaction().add({"DEL", "b"}).add({"GET"}))), Code::kRefused);
  EXPECT_EQ(run("1").at(1).integer, 2);
}

TEST(Operations, CompetingTransactionsLoseNoUpdate) {
  const TestNode node(Options{{"server.io_threads", "2"}});
  in_threads(std::size(kAllLevels), [&](size_t thread) {
    for (int won = 0; won < 20;) {
      const std::optional<std::string> old = node.get("k").value();
      const std::string next = std::to_string(std::stoi(old.value_or("0")) + 1);
      Transaction step;
      step.require("k", old).add({"SET", "k", next}).add({"INCR", "runs"});
      if (node.transact(step, kAllLevels[thread]).value()) ++won;
    }
  });
  EXPECT_EQ(node.get("k").value(), "80");
  EXPECT_EQ(node.get("runs").value(), "80");
}

TEST(Operations, AScriptThatFailsMayHaveWrittenWhateverItsErrorIsCalled) {
  const TestNode node;
  const std::string script = "redis.call('SET', 'k', ARGV[1]) return redis.error_reply(ARGV[1])";
  const std::string sha = node.execute({"SCRIPT", "LOAD", script}).value().text;
  for (const char* error : {"ERR no", "STALE token", "TRYAGAIN later", "NOSPACE in the queue",
                            "COMPACTED list", "NOSCRIPT here"}) {
    EXPECT_EQ(code_of(node.execute({"EVALSHA", sha, "0", error})), Code::kPartial) << error;
    EXPECT_EQ(node.execute({"EVAL", "return redis.call('GET', 'k')", "0"}).value().text, error);
  }
  EXPECT_EQ(code_of(node.execute({"EVALSHA", std::string(40, '0'), "0"})), Code::kRefused);
  EXPECT_EQ(code_of(node.execute({"EVAL_RO", script, "0", "ERR no"})), Code::kRefused);
}

TEST(Operations, BlockingCommandsDelayNothingElse) {
  const TestNode node;
  const auto popped = node.execute({"BLPOP", "list", "0"});
  const auto read = node.execute({"XREAD", "BLOCK", "0", "STREAMS", "stream", "0"});
  EXPECT_EQ(node.execute({"BLPOP", "other", "0.01"}).value().type, Reply::Type::kNull);
  EXPECT_EQ(node.get("k", Consistency::kLinearizable).value(), std::nullopt);
  EXPECT_FALSE(popped.ready() || read.ready());
  node.execute({"RPUSH", "list", "job"}).value();
  node.execute({"XADD", "stream", "*", "a", "1"}).value();
  EXPECT_EQ(popped.value().elements.at(1).text, "job");
  EXPECT_EQ(read.value().elements.at(0).elements.at(0).text, "stream");
}

TEST(Operations, IgnorePasswordsAndUsers) {
  TestNode node(Options{{"server.requirepass", "secret"}});
  node.put("k", "1").value();
  node.execute({"CONFIG", "SET", "requirepass", "another"}).value();
  node.execute({"ACL", "SETUSER", "admin", "on", ">word", "+@all", "~*", "&*"}).value();
  node.execute({"ACL", "SETUSER", "default", "reset"}).value();
  EXPECT_EQ(node.execute({"INCR", "k"}).value().integer, 2);
  node.reopen();
  const Watch watch = node.watch("k").value();
  EXPECT_EQ(node.execute({"EVAL", "return redis.call('INCR', 'k')", "0"}).value().integer, 3);
  EXPECT_EQ(next_event(watch).value, "3");
}

struct Coroutine {
  struct Promise {
    Coroutine get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { ADD_FAILURE() << "the coroutine has thrown"; }
  };
  using promise_type = Promise;  // NOLINT(readability-identifier-naming)
};

Coroutine write_and_read(const Node& node, Collected<std::string>& seen) {
  for (const Consistency level : kAllLevels) {
    Future<> write = node.put("k", std::to_string(static_cast<int>(level)));
    const Result<> written = co_await write;
    EXPECT_TRUE(written.ok());
    const auto read = co_await node.get("k", level);
    seen.add(read.value().value_or("missing"));
  }
}

TEST(Operations, ResumeCoroutines) {
  Collected<std::string> seen;
  const TestNode node;
  write_and_read(node, seen);
  ASSERT_TRUE(seen.reaches(4));
  EXPECT_EQ(seen.all(), (std::vector<std::string>{"0", "1", "2", "3"}));
}

TEST(Operations, ReadsBetweenWritesShareTheirSyncs) {
  const TestNode node;
  const auto syncs = [&node] {
    const std::string_view field = "wal_syncs:";
    const std::string info = node.execute({"INFO", "persistence"}).value().text;
    return std::stoul(info.substr(info.find(field) + field.size()));
  };
  const uint64_t before = syncs();
  // Lets the operations gather, as if they were sent at once.
  ASSERT_EQ(node.execute({"CLIENT", "PAUSE", "2000"}).value().text, "OK");
  std::vector<Future<>> writes;
  std::vector<Future<std::optional<std::string>>> reads;
  for (int i = 0; i < 500; ++i) {
    writes.push_back(node.put("k", std::to_string(i)));
    reads.push_back(node.get("k"));
  }
  for (const auto& write : writes) ASSERT_TRUE(write.wait().ok());
  for (const auto& read : reads) ASSERT_TRUE(read.wait().ok());
  EXPECT_EQ(node.get("k").value(), "499");
  EXPECT_LE(syncs() - before, 10U);
}

TEST(Operations, CallbacksMayWaitForResults) {
  Collected<int64_t> seen;
  const TestNode node;
  node.put("k", "41").then([&, caller = std::this_thread::get_id()](const Result<>& written) {
    EXPECT_TRUE(written.ok());
    EXPECT_NE(std::this_thread::get_id(), caller);
    seen.add(node.execute({"INCR", "k"}).value().integer);
  });
  ASSERT_TRUE(seen.reaches(1));
  EXPECT_EQ(seen.all().at(0), 42);
}

}  // namespace
}  // namespace kvorum::test
