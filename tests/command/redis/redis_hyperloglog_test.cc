// Exchanges HyperLogLogs with a real redis-server: both must store the same bytes and return the
// same estimates.
#include <random>

#include "tests/base/prerequisite.h"
#include "tests/command/command_fixture.h"
#include "tests/command/memory_store.h"
#include "tests/command/redis_process.h"

namespace kvorum::command::testing {

namespace {

class RedisHyperLogLog : public ::testing::Test {
 protected:
  void SetUp() override {
    KVORUM_NEEDS(RedisProcess::available(), "redis-server");
    redis_.emplace();
  }

  // Runs a command on both sides, which must reply the same.
  std::string both(const Words& args) {
    const std::string ours = run_.raw(args);
    EXPECT_EQ(readable(ours), readable(redis_->ask(args))) << args[0] << " " << args[1];
    return ours;
  }
  // PFCOUNT in Redis stores the estimate in the value. It counts several keys without doing so.
  void compare(const std::string& key) {
    both({"GET", key});
    both({"PFCOUNT", key, "none"});
  }
  void add_random(const std::string& key, uint64_t elements) {
    Words line{"PFADD", key};
    for (uint64_t i = 0; i < elements; ++i) {
      std::string element(random_() % 20, '\0');
      for (char& c : element) c = static_cast<char>(random_());
      line.push_back(element);
    }
    both(line);
  }
  static std::string value_of(const std::string& bulk) {
    const size_t begin = bulk.find('\n') + 1;
    return bulk.substr(begin, bulk.size() - begin - 2);
  }

  std::optional<RedisProcess> redis_;
  MemoryStore store_;
  CommandRunner run_{store_};
  std::mt19937_64 random_{1};
};

TEST_F(RedisHyperLogLog, StoresTheSameBytesForEveryElement) {
  for (int i = 0; i < 3000 && !HasFailure(); ++i) {
    add_random("k", 1);
    compare("k");
  }
  EXPECT_EQ(both({"STRLEN", "k"}), ":12304\r\n");
}

TEST_F(RedisHyperLogLog, EstimatesTheSameForAnyNumberOfElements) {
  for (int i = 0; i < 60 && !HasFailure(); ++i) {
    add_random("k", uint64_t{1} << i / 5);
    compare("k");
  }
}

TEST_F(RedisHyperLogLog, MergesToTheSameBytes) {
  for (int i = 0; i < 300 && !HasFailure(); ++i) {
    const auto key = [&] { return "k" + std::to_string(random_() % 6); };
    const std::string target = key();
    if (random_() % 8 == 0) both({"DEL", target});
    add_random(key(), uint64_t{1} << random_() % 10);
    both({"PFMERGE", target, key(), key()});
    compare(target);
  }
}

TEST_F(RedisHyperLogLog, ContinuesWhatTheOtherSideStored) {
  for (uint64_t elements : {0, 1, 100, 1000, 5000}) {
    run_.run({"DEL", "k"});
    redis_->ask({"DEL", "k"});
    Words line{"PFADD", "k"};
    for (uint64_t i = 0; i < elements; ++i) line.push_back(std::to_string(i));
    // This one has a stored estimate.
    redis_->ask(line);
    redis_->ask({"PFCOUNT", "k"});
    const std::string theirs = value_of(redis_->ask({"GET", "k"}));
    run_.run({"SET", "k", theirs});
    both({"PFCOUNT", "k"});
    add_random("k", 10);
    compare("k");
    redis_->ask({"SET", "ours", value_of(run_.raw({"GET", "k"}))});
    EXPECT_EQ(redis_->ask({"PFCOUNT", "ours"}), run_.raw({"PFCOUNT", "k"}));
    redis_->ask({"PFADD", "ours", "another"});
    run_.run({"PFADD", "k", "another"});
    EXPECT_EQ(redis_->ask({"PFCOUNT", "ours"}), run_.raw({"PFCOUNT", "k"}));
  }
}

TEST_F(RedisHyperLogLog, FindsTheSameDamage) {
  const std::string header("HYLL\x01\0\0\0\0\0\0\0\0\0\0\x80", 16);
  for (std::string_view runs : {"", "\x7f\xfe", "\x7f\xff\x80", "\x80", "\x7f\xff"}) {
    both({"SET", "k", header + std::string(runs)});
    both({"PFCOUNT", "k"});
    both({"PFCOUNT", "k", "none"});
    both({"PFMERGE", "none", "k"});
    both({"DEL", "none"});
    both({"PFADD", "k", "a"});
  }
}

}  // namespace

}  // namespace kvorum::command::testing
