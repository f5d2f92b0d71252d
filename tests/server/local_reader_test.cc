// Commands that only read, while the engine gives up their view or another client writes.

#include "server/reads/local_reader.h"

#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "command/families.h"
#include "command/table.h"
#include "server/client/dispatch/transaction_reads.h"
#include "state/keyspace.h"

namespace kvorum::server {
namespace {

// A store in which the value of every key is the number of the newest state. After each read,
// `after_read` can write or make the engine give up the view.
class ChangingStore final : public storage::Store {
 public:
  class Reader final : public storage::Reader, public storage::View {
   public:
    explicit Reader(ChangingStore& store) : store_(store) {}
    storage::View& begin() override {
      seen_ = store_.newest;
      consistent_ = true;
      store_.reader = this;
      ++store_.views;
      return *this;
    }
    void end() override {}
    bool consistent() const override { return consistent_; }
    void lose() {
      seen_ = store_.newest;
      consistent_ = false;
    }

    std::optional<storage::Record> get(std::string_view) override {
      value_ = std::to_string(seen_);
      storage::Record record;
      record.header.modified = {seen_, 0};
      record.value = value_;
      if (store_.after_read) store_.after_read();
      return record;
    }
    std::optional<storage::KeyHeader> header(std::string_view key) override {
      return get(key)->header;
    }
    void for_each(std::string_view, const Visit&) override {}
    void for_each_from(std::string_view, const Visit&) override {}
    void for_each_created_before(std::optional<EventId>, const VisitCreated&) override {}
    void for_each_due(UnixMillis, const VisitDue&) override {}
    UnixMillis first_deadline() override { return 0; }
    std::optional<std::string> random_key(uint64_t) override { return std::nullopt; }
    void for_each_history(EventId, const VisitHistory&) override {}
    void for_each_history_back(EventId, const VisitHistory&) override {}
    std::optional<std::string_view> element(std::string_view) override { return std::nullopt; }
    void for_each_element(std::string_view, const VisitElement&) override {}
    void for_each_element_back(std::string_view, const VisitElement&) override {}
    const storage::AppliedState& applied_state() override { return state_; }

   private:
    ChangingStore& store_;
    storage::AppliedState state_;
    uint64_t seen_ = 0;
    bool consistent_ = true;
    std::string value_;
  };

  std::unique_ptr<storage::Reader> new_reader() override { return std::make_unique<Reader>(*this); }
  std::unique_ptr<storage::Writer> new_writer() override { return nullptr; }
  storage::AppliedState applied_state() override { return {}; }
  Result<storage::AppliedState> checkpoint() override { return fail("not on a disk"); }
  Status backup(const std::string&) override { return fail("not on a disk"); }
  Result<std::unique_ptr<storage::BackupSource>> open_backup() override {
    return fail("not on a disk");
  }
  Result<storage::AppliedState> replace(const std::string&) override {
    return fail("not on a disk");
  }
  storage::StoreStats stats() override { return {}; }

  uint64_t newest = 1;
  int views = 0;
  Reader* reader = nullptr;
  std::function<void()> after_read;
};

class LocalReaderTest : public ::testing::Test {
 protected:
  LocalReaderTest() {
    command::add_families(table_);
    write();
  }

  void write() { state_.applied_index.store(++store_.newest); }
  // After each of the next `times` reads, another client writes and the engine gives up the view.
  void lose_views(int times) {
    store_.after_read = [this, times]() mutable {
      if (times-- <= 0) return;
      write();
      store_.reader->lose();
    };
  }

  std::string newest_twice() const { return "*2\r\n" + bulk(store_.newest) + bulk(store_.newest); }
  static std::string bulk(uint64_t number) {
    const std::string digits = std::to_string(number);
    return "$" + std::to_string(digits.size()) + "\r\n" + digits + "\r\n";
  }

  // MGET a b, as a client loop runs it.
  bool mget(std::string& out) {
    const std::vector<std::string_view> args = {"MGET", "a", "b"};
    const command::CommandSpec& spec = *table_.find(args);
    return reader_.look([&](const command::DataView& view) {
      out.clear();
      command::Keyspace keys(view, 1, 1);
      resp::ReplyWriter reply(out, resp::Protocol::kResp2);
      std::get<command::Read>(spec.handler).run(keys, args, reply);
    });
  }

  ChangingStore store_;
  replica::NodeState state_;
  command::CommandTable table_;
  LocalReader reader_{store_, state_};
};

TEST_F(LocalReaderTest, ReadsAgainWhatWasReadOfTwoStates) {
  lose_views(3);
  std::string reply;
  ASSERT_TRUE(mget(reply));
  EXPECT_EQ(reply, newest_twice());
}

TEST_F(LocalReaderTest, TakesANewViewAfterOneThatWasLost) {
  lose_views(1);
  static_cast<void>(reader_.view().get("a"));
  const int views = store_.views;
  std::string reply;
  ASSERT_TRUE(mget(reply));
  EXPECT_EQ(reply, newest_twice());
  EXPECT_EQ(store_.views, views + 1);
}

TEST_F(LocalReaderTest, KeepsTheViewOfALookWhateverIsCalledMeanwhile) {
  ASSERT_TRUE(reader_.look([&](const command::DataView& view) {
    write();
    EXPECT_EQ(&reader_.view(), &view.rows());
    EXPECT_TRUE(reader_.look([&](const command::DataView& inner) { EXPECT_EQ(&inner, &view); }));
  }));
  EXPECT_EQ(store_.views, 1);
  std::string reply;
  ASSERT_TRUE(mget(reply));
  EXPECT_EQ(reply, newest_twice());
}

TEST_F(LocalReaderTest, GivesUpWhenEveryViewIsLost) {
  lose_views(1000);
  std::string reply;
  EXPECT_FALSE(mget(reply));
}

// EXEC compares what WATCH noted, and then reads. If another client writes between the two, the
// reads must not see this write.
TEST_F(LocalReaderTest, ChecksAndReadsATransactionInOneState) {
  RunningTransaction running;
  const std::vector<std::string> get = {"GET", "a"};
  const command::CommandSpec* const spec = table_.find_name("get");
  running.commands = {{spec, get}, {spec, get}};
  const uint64_t watched_at = store_.newest;
  const std::vector<command::Watched> watched = {{"a", {watched_at, 0}}};
  bool unchanged = false;
  auto execute = [&] {
    return reader_.look([&](const command::DataView& view) {
      command::Keyspace keys(view, 1, 1);
      unchanged = read_unless_changed(keys, watched, {}, running, resp::Protocol::kResp2, 1 << 20);
    });
  };
  store_.after_read = [this] { write(); };
  ASSERT_TRUE(execute());
  EXPECT_TRUE(unchanged);
  EXPECT_EQ(running.data_replies, (std::vector{bulk(watched_at), bulk(watched_at)}));
  // The next transaction sees the writes, and so does one whose view is lost halfway.
  ASSERT_TRUE(execute());
  EXPECT_FALSE(unchanged);
  EXPECT_TRUE(running.data_replies.empty());
}

TEST_F(LocalReaderTest, ChecksATransactionAgainWhenItsViewWasLost) {
  RunningTransaction running;
  running.commands = {{table_.find_name("get"), {"GET", "a"}}};
  const std::vector<command::Watched> watched = {{"a", {store_.newest, 0}}};
  lose_views(1);
  bool unchanged = true;
  ASSERT_TRUE(reader_.look([&](const command::DataView& view) {
    command::Keyspace keys(view, 1, 1);
    unchanged = read_unless_changed(keys, watched, {}, running, resp::Protocol::kResp2, 1 << 20);
  }));
  EXPECT_FALSE(unchanged);
}

}  // namespace
}  // namespace kvorum::server
