// Since kAnySize, commands have no limits but the operator's. Each test exceeds one of the earlier
// limits (write_limits_test.cc), or a size at which work is divided into portions.
#include <fmt/format.h>
#include <gmock/gmock.h>

#include "command/batch.h"
#include "command_fixture.h"
#include "state/collection/due_work.h"
#include "tests/base/sanitized.h"

namespace kvorum::command::testing {
namespace {

class AnySize : public CommandTest {
 protected:
  AnySize() { run.work_limits.bulk_rows_max = 0; }

  // Appends the numbers of a range to a command, each so many times.
  std::string with_numbers(std::string_view line, int first, int end, size_t times = 1) {
    Words command = words(line);
    for (int i = first; i < end; ++i) command.insert(command.end(), times, std::to_string(i));
    return run.run(command);
  }
  std::vector<std::string> repeat(int times, std::string_view line) {
    const Words command = words(line);
    const std::vector<std::string_view> args(command.begin(), command.end());
    BatchBuilder batch;
    for (int i = 0; i < times; ++i) batch.add(args);
    return run.apply(batch.take());
  }
  // The first line of a reply.
  std::string head_of(std::string_view line) {
    const std::string reply = run.raw(words(line));
    return reply.substr(0, reply.find('\r'));
  }
  bool has_due_work() {
    const auto reader = store_.get().new_reader();
    const bool due = first_due(reader->begin()) != 0;
    reader->end();
    return due;
  }
};
KVORUM_COSTLY_COMMAND_TESTS(AnySize);

TEST_P(AnySize, PopsReturnAsManyAsAskedFor) {
  with_numbers("RPUSH l", 0, 12'000);
  with_numbers("SADD t", 0, 6000);
  with_numbers("ZADD z", 0, 12'000, 2);
  EXPECT_EQ(head_of("LPOP l 5500"), "*5500");
  EXPECT_EQ(head_of("RPOP l 5500"), "*5500");
  EXPECT_EQ(head_of("SPOP t 5500"), "*5500");
  EXPECT_EQ(head_of("ZPOPMIN z 5500"), "*11000");
  EXPECT_EQ(head_of("ZPOPMAX z 5500"), "*11000");
  expect_replies(run, {{"LINDEX l 0", R"("5500")"},
                       {"LINDEX l -1", R"("6499")"},
                       {"SCARD t", "500"},
                       {"ZCARD z", "1000"},
                       {"ZRANK z 6499", "999"}});
}

TEST_P(AnySize, PopsOfOneEntryReturnAnyNumberOfBytes) {
  const std::string element(6 << 20, 'x');
  for (int i = 0; i < 7; ++i) run.run({"RPUSH", "l", element});
  for (const std::string& reply : repeat(7, "LPOP l")) EXPECT_GT(reply.size(), element.size());
  EXPECT_EQ(run("EXISTS l"), "0");
}

TEST_P(AnySize, ATransactionReadsAndWritesAnyAmount) {
  run.limits.value_bytes_max = 1000;
  with_numbers("RPUSH l", 0, 1000);
  std::vector<Words> commands(100, words("LRANGE l 0 -1"));
  commands.insert(commands.end(), 10, {"RPUSH", "long", std::string(1000, 'x')});
  EXPECT_THAT(run.exec(commands), ::testing::Not(::testing::HasSubstr("error")));
  EXPECT_EQ(run("LLEN long"), "10");
}

TEST_P(AnySize, ListsAreTrimmedAndSearchedToTheEnd) {
  const std::string padding(600, ' ');  // one element in each block
  Words push = {"RPUSH", "l"};
  for (int i = 0; i < 9000; ++i) push.push_back(i % 1000 == 0 ? std::to_string(i) : padding);
  run.run(push);
  for (const char* count : {"0", "-9000"}) {
    run("COPY l copy REPLACE");
    EXPECT_EQ(run.run({"LREM", "copy", count, padding}), "8991");
    EXPECT_EQ(run("LRANGE copy 7 -1"), R"(["7000", "8000"])");
    EXPECT_EQ(run("RPOP copy 2"), R"(["8000", "7000"])");
  }
  expect_replies(run, {{"LTRIM l 4500 -1", "OK"},
                       {"LLEN l", "4500"},
                       {"LINSERT l BEFORE 8000 new", "4501"},
                       {"LPOS l new", "3500"}});
}

TEST_P(AnySize, SortedSetsLoseLongRanges) {
  const int size = scaled(300'000, 70'000, 70'000);
  EXPECT_EQ(with_numbers("ZADD z", 0, size, 2), std::to_string(size));
  EXPECT_EQ(run("ZREMRANGEBYRANK z 100 -101"), std::to_string(size - 200));
  EXPECT_EQ(run.event_batch().size(), static_cast<size_t>(size - 200));
  EXPECT_EQ(run(fmt::format("ZRANK z {}", size - 1)), "199");
  EXPECT_EQ(run("ZRANGE z 99 100"), fmt::format(R"(["99", "{}"])", size - 100));
  EXPECT_EQ(run("ZSCORE z 100"), "(nil)");
  EXPECT_EQ(run(fmt::format("ZMSCORE z {} {}", size - 101, size - 100)),
            fmt::format(R"([(nil), "{}"])", size - 100));
  EXPECT_EQ(run("ZCARD z"), "200");
}

// This store cannot count rows, so the ranks come from their groups.
TEST(CostlyRanks, AreRightAfterMoreThanAPortionWasRemoved) {
  TestStore store(StoreKind::kMemory);
  CommandRunner run(store.get());
  run.work_limits.bulk_rows_max = 0;
  Words line{"ZADD", "z"};
  for (int i = 0; i < 74'000; ++i) line.insert(line.end(), 2, std::to_string(i));
  run.run(line);
  EXPECT_EQ(run("ZREMRANGEBYSCORE z 700 (71000"), "70300");
  for (int rank = 0; rank < 3700; rank += 37) {
    const int member = rank < 700 ? rank : rank + 70'300;
    ASSERT_EQ(run(fmt::format("ZRANK z {}", member)), std::to_string(rank));
    ASSERT_EQ(run(fmt::format("ZRANGE z {0} {0}", rank)), fmt::format(R"(["{}"])", member));
  }
}

TEST_P(AnySize, LargeAndSmallSetsAreCombined) {
  with_numbers("SADD a", 0, 5000);
  with_numbers("SADD b", 4000, 6000);
  run("SADD small 1 5999 other");
  with_numbers("ZADD z", 4990, 7000, 2);
  expect_replies(run, {{"SUNIONSTORE u a b small none", "6001"},
                       {"SDIFFSTORE d a b small none", "3999"},
                       {"SISMEMBER d 1", "0"},
                       {"ZUNIONSTORE y 4 a b small z WEIGHTS 1 2 4 10", "7001"},
                       {"ZMSCORE y 1 4995 5999 other", R"(["5", "49953", "59996", "4"])"},
                       {"ZRANK y 6999", "7000"},
                       {"ZDIFFSTORE y 4 z a b small", "1000"},
                       {"SUNIONSTORE a a b", "6000"}});
}

TEST_P(AnySize, StreamsAreDeliveredClaimedAndTrimmedAtOnce) {
  run("XGROUP CREATE s g 0 MKSTREAM");
  repeat(4500, "XADD s * f v");
  run("XREADGROUP GROUP g c STREAMS s >");
  run("XAUTOCLAIM s g other 0 0 COUNT 4400 JUSTID");
  EXPECT_EQ(run("XGROUP DELCONSUMER s g other"), "4400");
  EXPECT_TRUE(run("XPENDING s g").starts_with("[100, "));
  repeat(51'000, "XADD s * f v");
  EXPECT_EQ(run("XTRIM s MAXLEN ~ 50 LIMIT 0"), "55400");
  EXPECT_EQ(run(fmt::format("XTRIM s MINID {}-55490", run.now)), "90");
}

TEST_P(AnySize, TheOperatorsLimitRefusesAndChangesNothing) {
  with_numbers("ZADD z", 0, 1000, 2);
  with_numbers("SADD t", 0, 1000);
  run.work_limits.bulk_rows_max = 300;
  for (const char* line : {"ZPOPMIN z 101", "ZREMRANGEBYRANK z 0 100", "ZRANGESTORE d z 0 100",
                           "ZUNIONSTORE d 1 z", "SPOP t 301", "SUNIONSTORE d t", "COPY t d"}) {
    EXPECT_THAT(run(line), ::testing::HasSubstr("storage.max_bulk_rows")) << line;
  }
  expect_replies(run, {{"ZCARD z", "1000"}, {"SCARD t", "1000"}, {"EXISTS d", "0"}});
  EXPECT_EQ(head_of("ZPOPMIN z 100"), "*200");
  EXPECT_FALSE(has_due_work());
}

TEST_P(AnySize, RemovalKeepsUpWithWritesThatAbandonRows) {
  with_numbers("SADD t", 0, 1000);
  for (int i = 0; i < 20; ++i) run("SUNIONSTORE d t");
  EXPECT_FALSE(has_due_work());
  run("DEL t");
  EXPECT_TRUE(has_due_work());
  run.expire_due(100);
  EXPECT_FALSE(has_due_work());
}

}  // namespace
}  // namespace kvorum::command::testing
