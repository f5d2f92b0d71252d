// OBJECT ENCODING must return what a real redis-server would with its default options.
#include <gtest/gtest.h>

#include <optional>
#include <string>

#include "tests/base/prerequisite.h"
#include "tests/command/command_fixture.h"
#include "tests/command/redis_process.h"

namespace kvorum::command::testing {
namespace {

class EncodingsOfRedis : public ::testing::Test {
 protected:
  void SetUp() override {
    KVORUM_NEEDS(RedisProcess::available(), "redis-server");
    redis_.emplace();
    // Redis 7.2 introduced compact encodings for lists, and for sets of words.
    const std::string info = redis_->ask({"INFO", "server"});
    is_older_ = info.find("redis_version:7.0") != std::string::npos ||
                info.find("redis_version:6") != std::string::npos;
  }

  void compare(const Words& add) {
    for (const Words& args : {Words{"DEL", "k"}, add}) {
      redis_->ask(args);
      run_.run(args);
    }
    const std::string ours = run_.run({"OBJECT", "ENCODING", "k"});
    std::string theirs = readable(redis_->ask({"OBJECT", "ENCODING", "k"}));
    const bool is_new = add[0] == "RPUSH" || add[0] == "SADD";
    if (is_older_ && is_new && ours == "\"listpack\"") theirs = ours;
    EXPECT_EQ(ours, theirs) << add[0] << " with " << add.size() << " arguments, the last of "
                            << add.back().size() << " bytes";
  }

  std::optional<RedisProcess> redis_;
  TestStore store_{StoreKind::kMemory};
  CommandRunner run_{store_.get()};
  bool is_older_ = false;
};

TEST_F(EncodingsOfRedis, DependOnTheNumberOfElements) {
  for (const int count : {1, 127, 128, 129, 511, 512, 513, 2000}) {
    Words fields = {"HSET", "k"};
    Words scores = {"ZADD", "k"};
    Words integers = {"SADD", "k"};
    Words members = {"SADD", "k"};
    Words elements = {"RPUSH", "k"};
    for (int i = 0; i < count; ++i) {
      const std::string number = std::to_string(i);
      fields.insert(fields.end(), {number, "value"});
      scores.insert(scores.end(), {number, "member" + number});
      integers.push_back(number);
      members.push_back("member" + number);
      elements.push_back(std::string(50, 'x'));
    }
    for (const Words& add : {fields, scores, integers, members, elements}) compare(add);
  }
}

TEST_F(EncodingsOfRedis, DependOnTheLongestElement) {
  for (const size_t length : {1, 44, 45, 64, 65, 9000}) {
    const std::string text(length, 'x');
    for (const Words& add :
         {Words{"SET", "k", text}, Words{"HSET", "k", "f", text}, Words{"HSET", "k", text, "v"},
          Words{"ZADD", "k", "1", text}, Words{"SADD", "k", text}, Words{"RPUSH", "k", text}}) {
      compare(add);
    }
  }
  // Together, these are more than a small collection has here.
  Words fields = {"HSET", "k"};
  for (int i = 0; i < 100; ++i)
    fields.insert(fields.end(), {std::to_string(i), std::string(60, 'x')});
  compare(fields);
}

TEST_F(EncodingsOfRedis, DependOnWhetherAStringIsANumber) {
  for (const std::string number :
       {"0", "-1", "007", "+1", "9223372036854775807", "9223372036854775808", "1.5", ""}) {
    compare({"SET", "k", number});
    compare({"SADD", "k", "1", number});
  }
  compare({"XADD", "k", "1-1", "f", "v"});
}

}  // namespace
}  // namespace kvorum::command::testing
