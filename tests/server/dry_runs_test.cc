// Writes that change nothing, on the only member of a cluster.

#include <gmock/gmock.h>

#include "node_harness.h"

namespace kvorum::server {
namespace {

class DryRuns : public testing::Test {
 protected:
  DryRuns() {
    client_.run("SET", "lock", "mine");
    client_.run("SADD", "set", "a");
    client_.run("PFADD", "seen", "a");
  }

  uint64_t commit_index() {
    const std::string status = client_.text("RAFT", "STATUS");
    const size_t at = status.find("commit_index");
    EXPECT_NE(at, std::string::npos) << status;
    return std::stoull(status.substr(status.find_first_of("0123456789", at)));
  }

  NodeHarness harness_;
  TestClient client_{harness_};
};

TEST_F(DryRuns, AnswerWithoutLogEntries) {
  constexpr uint64_t kRounds = 100;
  const uint64_t before = commit_index();
  for (uint64_t i = 0; i < kRounds; ++i) {
    ASSERT_EQ(client_.text("SET", "lock", "yours", "NX"), "(nil)");
    ASSERT_EQ(client_.text("SADD", "set", "a"), "0");
    ASSERT_EQ(client_.text("PFADD", "seen", "a"), "0");
    ASSERT_EQ(client_.text("LPOP", "queue"), "(nil)");
    ASSERT_THAT(client_.text("INCR", "set"), testing::HasSubstr("WRONGTYPE"));
  }
  EXPECT_LT(commit_index(), before + kRounds);
}

TEST_F(DryRuns, ComeAfterEarlierWritesOfTheirConnection) {
  for (int i = 0; i < 100; ++i) {
    client_.send_bytes("SADD set a\r\nSREM set a\r\nSADD set a\r\nSADD set a\r\n");
    for (const char* reply : {"0", "1", "1", "0"}) ASSERT_EQ(client_.receive_text(), reply);
  }
}

TEST_F(DryRuns, LeaveChangesWithoutEventsToTheLog) {
  client_.run("SET", "lease", "mine", "EX", "1000");
  for (int i = 0; i < 100; ++i) client_.run("SADD", "set", "a");
  EXPECT_EQ(client_.text("RENEW", "lease", "mine", "5000000"), "1");
  harness_.restart();
  EXPECT_GT(std::stoi(TestClient(harness_).text("TTL", "lease")), 1000);
}

TEST_F(DryRuns, SeeTheDatabaseOfTheirConnection) {
  for (int i = 0; i < 100; ++i) client_.run("SADD", "set", "a");
  client_.run("SELECT", "1");
  EXPECT_EQ(client_.text("SADD", "set", "a"), "1");
}

TEST_F(DryRuns, ResumeAfterManyWritesThatChangedSomething) {
  for (int i = 0; i < 200; ++i) client_.run("INCR", "count");
  constexpr int kPipelined = 50;
  std::string pipeline;
  for (int i = 0; i < kPipelined; ++i) pipeline += "SADD set a\r\n";
  for (int round = 0; round < 200; ++round) {
    client_.send_bytes(pipeline);
    for (int i = 0; i < kPipelined; ++i) ASSERT_EQ(client_.receive_text(), "0");
  }
  const uint64_t before = commit_index();
  for (int i = 0; i < 100; ++i) client_.run("SADD", "set", "a");
  EXPECT_LT(commit_index(), before + 20);
}

}  // namespace
}  // namespace kvorum::server
