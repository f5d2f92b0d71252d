// The MVCC database below the port: its history, its compaction and its leases. tests/etcd compares
// all fields and errors with etcd.

#include <gtest/gtest.h>

#include <map>
#include <random>

#include "command/batch.h"
#include "etcd/messages.h"
#include "grpc/protobuf.h"
#include "state/mvcc/rows.h"
#include "tests/command/etcd_fixture.h"

namespace kvorum::command::testing {
namespace {

using EtcdKeys = std::map<std::string, std::string>;

class Etcd : public CommandTest {
 protected:
  struct Page {
    std::vector<std::pair<std::string, std::string>> pairs;
    int64_t count = 0;
  };

  int64_t write(std::string_view command, const std::string& request) {
    return etcd::Response::decode(run_etcd(run, command, request).value())->revision;
  }
  int64_t put(std::string_view key, std::string_view value, int64_t lease = 0) {
    std::string request;
    grpc::MessageWriter(request).bytes(1, key).bytes(2, value).number(3, lease);
    return write(etcd::kPut, request);
  }
  int64_t remove(std::string_view key, std::string_view end) {
    std::string request;
    grpc::MessageWriter(request).bytes(1, key).bytes(2, end);
    return write(etcd::kDeleteRange, request);
  }
  static std::string numbers(int64_t first, int64_t second = 0) {
    std::string request;
    grpc::MessageWriter(request).number(1, first).number(2, second);
    return request;
  }
  static std::string range_request(etcd::KeyRange range, int64_t revision, int64_t limit = 0,
                                   bool descends = false) {
    std::string request;
    grpc::MessageWriter fields(request);
    fields.bytes(1, range.key).bytes(2, range.end).number(3, limit).number(4, revision);
    fields.number(5, descends ? 2 : 0);
    return request;
  }
  Page list(const std::string& request) {
    const auto response = etcd::Response::decode(run_etcd(run, etcd::kLongRange, request).value());
    Page page;
    const auto add = [&page](const grpc::Field& field) {
      if (field.tag == 1) page.pairs.emplace_back(field.bytes, "");
      if (field.tag == 5) page.pairs.back().second = field.bytes;
      return true;
    };
    EXPECT_TRUE(grpc::for_each_field(whole_body(run, response->body), [&](const grpc::Field& f) {
      if (f.tag == etcd::field::range::kCount) page.count = f.number;
      return f.tag != etcd::field::range::kKvs || grpc::for_each_field(f.bytes, add);
    }));
    return page;
  }
  bool has(std::string_view key) { return list(range_request({key, ""}, 0)).count == 1; }
  etcd::Summary summary(const std::string& age_ms = "") {
    return etcd::Summary::decode(run_etcd(run, etcd::kSummary, age_ms).value()).value();
  }
  void pass(UnixMillis milliseconds) {
    run.now += milliseconds;
    run.expire_due(1000);
  }
  void compact_completely(int64_t revision) {
    write(etcd::kCompact, numbers(revision));
    for (pass(10'000); summary().removed_to < revision;) pass(1);
  }
  uint64_t rows_in(mvcc::Table table) {
    uint64_t rows = 0;
    run.for_each_element_row([&, prefix = mvcc::row_of(table)](std::string_view row, auto) {
      rows += row.starts_with(prefix) ? 1U : 0U;
      return true;
    });
    return rows;
  }
  void grant_grace(uint32_t milliseconds) {
    BatchBuilder batch;
    batch.add_grace("services/", milliseconds);
    run.apply(batch.take());
  }
};
KVORUM_COMMAND_TESTS(Etcd);

TEST_P(Etcd, ReadsEveryRevisionSinceTheLastCompaction) {
  std::mt19937_64 random(1);
  const auto draw = [&random](uint64_t below) { return static_cast<int64_t>(random() % below); };
  const auto draw_key = [&] { return fmt::format("k{:02}", draw(3) == 0 ? 7 : draw(40)); };
  std::map<int64_t, EtcdKeys> states{{1, {}}};
  for (int step = 0; step < 1500; ++step) {
    EtcdKeys keys = states.rbegin()->second;
    const std::string key = draw_key();
    const std::string other = draw_key();
    if (draw(12) != 0) {
      keys[key] = std::to_string(step) + std::string(draw(20) == 0 ? 60'000 : 0, 'v');
      states[put(key, keys[key])] = keys;
    } else {
      const std::string end = draw(4) == 0 ? std::max(key, other) : key + '\0';
      keys.erase(keys.lower_bound(key), keys.lower_bound(end));
      states[remove(key, end)] = keys;
    }
    const auto old = std::next(states.begin(), draw(states.size()));
    const int64_t limit = draw(2) * draw(6);
    const bool descends = draw(2) == 0;
    const std::string end = draw(3) == 0 ? std::string(1, '\0') : other;
    Page expected;
    for (const auto& pair : old->second) {
      if (etcd::KeyRange{key, end}.contains(pair.first)) expected.pairs.emplace_back(pair);
    }
    expected.count = std::ssize(expected.pairs);
    if (descends) std::ranges::reverse(expected.pairs);
    if (limit > 0 && limit < expected.count) expected.pairs.resize(static_cast<size_t>(limit));
    const Page page = list(range_request({key, end}, old->first, limit, descends));
    ASSERT_EQ(page.count, expected.count) << "step " << step;
    ASSERT_TRUE(page.pairs == expected.pairs) << "step " << step;
    if (draw(200) == 0 && old != states.begin()) {
      write(etcd::kCompact, numbers(old->first));
      states.erase(states.begin(), old);
    }
    run.now += 500;
    run.expire_due(3);
  }
  EXPECT_GT(summary().removed_to, 1);
}

TEST_P(Etcd, FindsAnOldVersionOfAHotKeyInFewSteps) {
  constexpr int kVersions = 10'000;  // more than a quick read may visit
  BatchBuilder batch;
  for (int version = 1; version <= kVersions; ++version) {
    std::string request;
    grpc::MessageWriter(request).bytes(1, "hot").bytes(2, std::to_string(version));
    batch.add(std::vector<std::string_view>{etcd::kPut, request});
  }
  run.apply(batch.take());
  for (const int version : {1, 32, 33, 34, 1024, 1025, 1026, 5000, kVersions - 1}) {
    const std::string request = range_request({"hot", ""}, version + 1);
    EXPECT_TRUE(run_etcd(run, etcd::kQuickRange, request));
    EXPECT_EQ(list(request).pairs.at(0).second, std::to_string(version));
  }
}

TEST_P(Etcd, RefusesATransactionThatPassesAllKeysAgainAndAgain) {
  for (int key = 0; key < 1000; ++key) put(fmt::format("k{}", key), "");
  std::string compare;
  grpc::MessageWriter(compare).number(1, 1).bytes(3, "k").bytes(64, "l");  // version > 0
  std::string inner;
  for (int count = 0; count < 60; ++count) grpc::MessageWriter(inner).nested(1, compare);
  std::string op;
  grpc::MessageWriter(op).nested(etcd::field::op::kTxn, inner);
  std::string txn;
  for (int count = 0; count < 60; ++count) grpc::MessageWriter(txn).nested(2, op);
  for (const std::string_view command : {etcd::kTxn, etcd::kLongReadTxn}) {
    EXPECT_TRUE(run_etcd(run, command, inner));
    EXPECT_EQ(etcd::fault_in(run_etcd(run, command, txn).error().message), etcd::Fault::kTakesLong);
  }
}

TEST_P(Etcd, CompactionLeavesOnlyWhatExists) {
  for (int round = 0; round < 3; ++round) {
    for (int key = 0; key < 50; ++key) put(fmt::format("k{}", key), std::string(5000, 'v'));
    remove("k", "l");
    run.now += 2000;
  }
  put("kept", "first");
  put("kept", "second");
  compact_completely(put("last", ""));
  EXPECT_EQ(rows_in(mvcc::kChanges), 2U);
  EXPECT_EQ(rows_in(mvcc::kValues) + rows_in(mvcc::kDeleted) + rows_in(mvcc::kMarks), 0U);
  EXPECT_EQ(summary().bytes, mvcc::counted_bytes(4, 6) + mvcc::counted_bytes(4, 0));
  EXPECT_EQ(list(range_request({"kept", ""}, 0)).pairs.at(0).second, "second");
}

TEST_P(Etcd, ALargeDatabaseRemovesLongValuesAtAPaceThatWritesRaise) {
  const std::string value(5000, 'v');
  for (int number = 0; number < 401; ++number) put("k", value);
  {
    const std::unique_ptr<storage::Writer> writer = store_.get().new_writer();
    storage::Transaction& transaction = writer->begin();
    mvcc::State state = mvcc::State::read(transaction);
    state.bytes += uint64_t{2} << 30;
    transaction.put_element(mvcc::row_of(mvcc::kState), state.encode());
    ASSERT_TRUE(transaction.commit());
  }
  const int64_t revision = summary().revision;
  write(etcd::kCompact, numbers(revision));
  pass(12'800 - run.now % 128);
  for (int step = 0; step < 20; ++step) pass(1);
  EXPECT_EQ(rows_in(mvcc::kValues), 401U - 32);
  for (int number = 0; number < 100; ++number) put("k", value);
  EXPECT_EQ(rows_in(mvcc::kValues), 401U - 32);
  for (int step = 0; step < 200; ++step) pass(10);
  EXPECT_EQ(summary().removed_to, revision);
  EXPECT_EQ(rows_in(mvcc::kValues), 101U);
}

TEST_P(Etcd, ACompactionAtADeletionFreesItsValuesAndKeepsItsEvents) {
  for (int key = 0; key < 50; ++key) put(fmt::format("k{:02}", key), std::string(5000, 'v'));
  remove("k", "l");
  compact_completely(summary().revision);
  EXPECT_EQ(rows_in(mvcc::kValues), 0U);
  EXPECT_EQ(rows_in(mvcc::kChanges), 50U);
  EXPECT_EQ(summary().bytes, 50 * mvcc::counted_bytes(3, 0));
  compact_completely(put("last", ""));
  EXPECT_EQ(rows_in(mvcc::kChanges) + rows_in(mvcc::kDeleted), 1U);
  EXPECT_EQ(summary().bytes, mvcc::counted_bytes(4, 0));
}

TEST_P(Etcd, KnowsWhichRevisionWasCurrentAtAnAge) {
  put("a", "1");
  run.now += 5000;
  const int64_t second = put("a", "2");
  run.now += 5000;
  put("a", "3");
  run.now += 5000;
  EXPECT_EQ(summary("20000").aged, 0);
  EXPECT_EQ(summary("7000").aged, second - 1);
  EXPECT_EQ(summary("4500").aged, second);
  EXPECT_EQ(summary("1000").aged, second + 1);
  write(etcd::kCompact, numbers(second + 1));
  EXPECT_EQ(summary("1000").aged, 0);
}

TEST_P(Etcd, ALeaseTakesItsKeysWithItInOneRevision) {
  write(etcd::kGrant, numbers(5, 9));
  put("a", "", 9);
  put("b", "", 9);
  put("detached", "", 9);
  const int64_t revision = put("detached", "");
  pass(4000);
  write(etcd::kKeepAlive, numbers(9));
  pass(4999);
  EXPECT_TRUE(has("a"));
  pass(1);
  EXPECT_FALSE(has("a") || has("b"));
  EXPECT_TRUE(has("detached"));
  EXPECT_EQ(summary().revision, revision + 1);
  EXPECT_EQ(rows_in(mvcc::kLeases) + rows_in(mvcc::kLeasedKeys), 0U);
}

TEST_P(Etcd, ALeaseOutlastsAnOutage) {
  write(etcd::kGrant, numbers(2, 1));
  write(etcd::kGrant, numbers(3600, 2));
  put("short", "", 1);
  put("long", "", 2);
  run.now += 60'000;
  grant_grace(10'000);
  pass(9999);
  EXPECT_TRUE(has("short"));
  pass(1);
  EXPECT_FALSE(has("short"));
  EXPECT_TRUE(has("long"));
}

TEST_P(Etcd, RedisCommandsDoNotReachItsKeys) {
  put("secret", "1");
  expect_replies(run, {{"DBSIZE", "0"}, {"GET secret", "(nil)"}, {"FLUSHALL", "OK"}});
  EXPECT_NE(run.run({"EVAL", "return redis.call('etcd.summary', '')", "0"}).find("Unknown Redis"),
            std::string::npos);
  EXPECT_TRUE(has("secret"));
}

TEST_P(Etcd, NeedsItsFeatureLevel) {
  store_.set_feature_level(kEtcd.previous());
  EXPECT_NE(run_etcd(run, etcd::kGrant, numbers(5)).error().message.find("needs feature level"),
            std::string::npos);
}

}  // namespace
}  // namespace kvorum::command::testing
