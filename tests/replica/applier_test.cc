// What the applier tells the client loops about an entry, and in which order.

#include "replica/applier.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/feature_level.h"
#include "replica/log_writer.h"
#include "replica/raft_stage.h"
#include "replica/snapshotter.h"
#include "tests/command/command_fixture.h"
#include "tests/replica/lone_stages.h"
#include "tests/storage/fault_file_system.h"
#include "tests/storage/refusing_store.h"

namespace kvorum::replica {
namespace {

using ::testing::ElementsAre;

class Listener final : public NoClients {
 public:
  void batch_done(uint32_t loop, BatchOutcome outcome) override {
    heard.push_back(fmt::format("done {}/{}", loop, outcome.batch));
    changes = outcome.replies.element_changes;
    replies.push_back(std::move(outcome.replies.bytes));
  }
  void batch_executed(uint32_t loop, uint64_t batch,
                      const std::vector<command::ReachedRevision>& reached) override {
    std::string text = fmt::format("executed {}/{}:", loop, batch);
    for (const auto& item : reached) {
      text += fmt::format(" {}{}", item.revision, item.changed ? "" : "=");
    }
    heard.push_back(text);
  }
  void events(std::shared_ptr<const LiveEvents> live) override {
    heard.push_back(fmt::format("{} events", live->events.size()));
    last = live->last;
  }
  void events_skipped() override { heard.emplace_back("skipped"); }
  void published(std::vector<command::ScriptMessage> all) override {
    for (command::ScriptMessage& message : all) messages.push_back(std::move(message.text));
  }

  std::vector<std::string> heard;
  std::vector<uint64_t> changes;
  std::vector<std::string> replies;
  std::vector<std::string> messages;
  EventId last;
};

// A clock that makes a client start to listen while an entry is being executed.
class EventfulClock final : public Clock {
 public:
  explicit EventfulClock(NodeState& state) : state_(state) {}
  Monotonic monotonic() const override {
    if (begins_at_look > 0 && --begins_at_look == 0) state_.interest.add_all();
    return now += step;
  }
  UnixMillis wall_ms() const override { return 1; }
  uint64_t wall_us() const override { return 1000; }

  mutable int begins_at_look = 0;
  Monotonic step{0};  // from look to look
  mutable Monotonic now{0};

 private:
  NodeState& state_;
};

class ApplierTest : public ::testing::Test {
 protected:
  ApplierTest() {
    files_.make_folder("/d");
    storage::WalRecovery recovered;
    auto wal =
        storage::Wal::open(files_, {.folder = "/d/wal", .log_id = 7}, raft::Index(), recovered);
    EXPECT_TRUE(wal.has_value());
    log_writer_ = std::make_unique<LogWriter>(std::move(*wal), raft::HardState(), disk_, clock_,
                                              state_, listener_, waker_);
    raft::CoreOptions options;
    options.id = raft::NodeId(1);
    raft::Recovered nothing;
    nothing.snapshot.configuration.voters = {raft::NodeId(1)};
    raft_ =
        std::make_unique<RaftStage>(raft::Core(options, nothing), replica::Incarnation{1, 0},
                                    RaftStageOptions{}, clock_, state_, listener_, peers_, waker_);
    applier_.attach(*raft_, *log_writer_, snapshotter_);
    log_writer_->attach(*raft_, applier_);
  }

  // Executes batches of loop 2 immediately, one entry for each.
  template <class... Batches>
  void apply(Batches&... batches) {
    std::vector<CommittedEntry> entries;
    for (command::BatchBuilder* batch : {&batches...}) {
      auto entry = std::make_shared<raft::Entry>();
      entry->id = {raft::Term(1), raft::Index(++index_)};
      entry->kind = raft::EntryKind::kCommands;
      entry->stamp = 1;
      entry->data = batch->take();
      entries.push_back({entry, BatchOrigin{2, index_, {}}});
    }
    applier_.post_apply(std::move(entries));
    applier_.drain();
  }
  static void add(command::BatchBuilder& batch, std::vector<std::string_view> words) {
    batch.add(words);
  }

  NodeState state_;
  EventfulClock clock_{state_};
  command::testing::TestStore store_{command::testing::StoreKind::kWiredTiger};
  storage::RefusingStore refusing_{store_.get()};
  storage::FaultFileSystem files_;
  DiskWatch disk_{"/", state_};
  StillWaker waker_;
  Listener listener_;
  NoPeers peers_;
  Snapshotter snapshotter_{store_.get(), clock_, state_, listener_, waker_};
  Applier applier_{refusing_, command::testing::test_table(), clock_, state_, listener_, waker_};
  std::unique_ptr<LogWriter> log_writer_;
  std::unique_ptr<RaftStage> raft_;
  uint64_t index_ = 0;
};

TEST_F(ApplierTest, SaysWhoMadeARevisionBeforeItsEventsAndReplies) {
  state_.interest.add_all();
  command::BatchBuilder batch;
  add(batch, {"SET", "a", "1"});
  add(batch, {"SET", "a", "2", "NX"});
  const std::vector<std::vector<std::string>> transaction = {
      {"GET", "a"}, {"SET", "b", "1", "EX", "100"}, {"DEL", "none"}, {"DEL", "a"}};
  batch.add_transaction({}, transaction);
  add(batch, {"DEL", "none"});
  apply(batch);
  EXPECT_THAT(listener_.heard, ElementsAre("executed 2/1: 1 1= 2 2=", "4 events", "done 2/1"));
  EXPECT_THAT(listener_.changes, ElementsAre(0, 2, 2, 3));
}

TEST_F(ApplierTest, SaysNothingOfChangesWhileNobodyListens) {
  command::BatchBuilder batch;
  add(batch, {"SET", "a", "1"});
  apply(batch);
  EXPECT_THAT(listener_.heard, ElementsAre("done 2/1"));
}

// The client loops must not notice that an entry is executed in parts.
TEST_F(ApplierTest, TellsOfAnEntryInPartsOnce) {
  state_.interest.add_all();
  const std::string value(command::kPartWeightMax - 1000, 'v');
  command::BatchBuilder batch;
  for (int i = 0; i < 5; ++i) add(batch, {"SET", "a", value});
  apply(batch);
  EXPECT_THAT(listener_.heard, ElementsAre("executed 2/1: 1 2 3 4 5", "5 events", "done 2/1"));
  EXPECT_EQ(state_.applied_index.load(), 1U);
  EXPECT_EQ(store_.get().applied_state().items_done, 0U);
}

// The rest of an entry whose first part is committed shares its transaction with the next entries,
// and is rolled back with them.
TEST_F(ApplierTest, ExecutesEachItemOnceWhicheverChangeFails) {
  state_.interest.add_all();
  const std::string offset = std::to_string(command::kPartWeightMax);
  uint64_t failing = 0;
  do {
    SCOPED_TRACE(++failing);
    listener_.heard.clear();
    listener_.replies.clear();
    command::BatchBuilder first;
    add(first, {"SET", "n", "0"});
    add(first, {"SETRANGE", "large", offset, "v"});
    add(first, {"INCR", "n"});
    command::BatchBuilder second;
    add(second, {"INCR", "n"});
    refusing_.fail_change(failing);
    apply(first, second);
    EXPECT_THAT(listener_.replies, ElementsAre("+OK\r\n:4194305\r\n:1\r\n", ":2\r\n"));
    const uint64_t reached = state_.revision.load();
    EXPECT_EQ(reached, 4 * failing);
    EXPECT_THAT(listener_.heard, ElementsAre(fmt::format("executed 2/{}: {} {} {}", index_ - 1,
                                                         reached - 3, reached - 2, reached - 1),
                                             fmt::format("executed 2/{}: {}", index_, reached),
                                             "4 events", fmt::format("done 2/{}", index_ - 1),
                                             fmt::format("done 2/{}", index_)));
    EXPECT_EQ(state_.applied_index.load(), index_);
  } while (refusing_.refused());
  EXPECT_GT(failing, 6U);
}

// A member that was away finds all checks that took place without it.
TEST_F(ApplierTest, BeginsNoCheckWhileAnotherIsOpen) {
  constexpr uint64_t kChecks = 200;  // more than the store has sessions
  for (uint64_t i = 0; i < kChecks; ++i) {
    command::BatchBuilder batch;
    batch.add_check({}, 1 << 20);
    apply(batch);
  }
  EXPECT_EQ(state_.applied_index.load(), kChecks);
}

TEST_F(ApplierTest, AbridgesTheEventsOfAHeavyEntry) {
  state_.interest.add_all();
  applier_.limit_events(1 << 20);
  const std::string value(1 << 20, 'v');
  command::BatchBuilder batch;
  add(batch, {"SET", "a", value});
  add(batch, {"RPUSH", "list", "1", "2", "3"});
  apply(batch);
  EXPECT_THAT(listener_.heard, ElementsAre("executed 2/1: 1 2", "2 events", "done 2/1"));
}

// These are too many events to hold in memory.
TEST_F(ApplierTest, LeavesTheEventsOfAVeryHeavyEntryToTheHistory) {
  state_.interest.add_all();
  applier_.limit_events(1000);
  command::BatchBuilder batch;
  for (int i = 0; i < 100; ++i) add(batch, {"INCR", "a"});
  apply(batch);
  EXPECT_THAT(listener_.heard, ElementsAre("skipped", "done 2/1"));
}

// A new listener may have read the state before the change, and cannot read the event back.
TEST_F(ApplierTest, TellsWhoBeganToListenMeanwhileIfThereIsNoHistory) {
  clock_.begins_at_look = 1;
  command::BatchBuilder batch;
  add(batch, {"SET", "a", "1"});
  apply(batch);
  EXPECT_THAT(listener_.heard, ElementsAre("executed 2/1: 1", "1 events", "done 2/1"));
}

class ReplayingApplierTest : public ApplierTest {
 protected:
  static command::BatchBuilder set_and_publish(std::string_view text) {
    command::BatchBuilder batch;
    add(batch, {"SET", "a", text});
    add(batch, {"EVAL", "redis.call('PUBLISH', 'news', ARGV[1])", "0", text});
    return batch;
  }

  command::BatchBuilder first_ = set_and_publish("first");
  command::BatchBuilder second_ = set_and_publish("second");
};

TEST_F(ReplayingApplierTest, AnnouncesOnlyTheEntriesFromAfterTheStart) {
  applier_.set_last_recovered({raft::Term(1), raft::Index(1)});
  apply(first_, second_);
  EXPECT_THAT(listener_.messages, ElementsAre("second"));
  EXPECT_TRUE(state_.loading.was_replayed(1));
  EXPECT_FALSE(state_.loading.was_replayed(2));
}

TEST_F(ReplayingApplierTest, AnnouncesEntriesThatReplaceRecoveredOnes) {
  applier_.set_last_recovered({raft::Term(0), raft::Index(2)});
  apply(first_, second_);
  EXPECT_THAT(listener_.messages, ElementsAre("first", "second"));
  EXPECT_FALSE(state_.loading.was_replayed(1));
}

class FilteringApplierTest : public ApplierTest {
 protected:
  // Events are only dropped if they can be read again from the history.
  FilteringApplierTest() {
    command::BatchBuilder batch;
    batch.add_history_policy(1 << 20, 0);
    apply(batch);
    listener_.heard.clear();
  }
  void set(std::string_view key) {
    command::BatchBuilder batch;
    add(batch, {"SET", key, "1"});
    apply(batch);
  }
};

TEST_F(FilteringApplierTest, TellsOfKeysThatSomebodyListensTo) {
  state_.interest.add_key("a");
  set("a");
  set("b");
  EXPECT_THAT(listener_.heard,
              ElementsAre("executed 2/2: 1", "1 events", "done 2/2", "done 2/3", "0 events"));
  EXPECT_EQ(listener_.last.revision, 2U) << "how far it has come it says all the same";
}

// A new listener may have read the state before the change, and would otherwise never learn of it.
TEST_F(FilteringApplierTest, SaysThatEventsWereSkippedToWhoBeganToListenMeanwhile) {
  clock_.begins_at_look = 2;
  set("a");
  EXPECT_THAT(listener_.heard, ElementsAre("skipped", "done 2/2"));
  set("a");
  EXPECT_THAT(listener_.heard,
              ElementsAre("skipped", "done 2/2", "executed 2/3: 2", "1 events", "done 2/3"));
}

// The history may lack the values, which the first listener would then lose.
TEST_F(FilteringApplierTest, SkipsNothingForAFurtherListener) {
  state_.interest.add_key("a");
  clock_.begins_at_look = 2;
  set("b");
  EXPECT_THAT(listener_.heard, ElementsAre("executed 2/2: 1", "1 events", "done 2/2"));
}

TEST_F(FilteringApplierTest, SkipsNothingWhenWhatItToldIsAllThereWas) {
  state_.interest.add_key("a");
  clock_.begins_at_look = 2;
  set("a");
  EXPECT_THAT(listener_.heard, ElementsAre("executed 2/2: 1", "1 events", "done 2/2"));
}

// Whoever begins to listen after the commit reads a state that has the change.
TEST_F(ApplierTest, DropsUnwantedEventsAfterTheCommitAlsoWithoutAHistory) {
  state_.interest.add_key("a");
  command::BatchBuilder batch;
  add(batch, {"SET", "b", "1"});
  apply(batch);
  EXPECT_THAT(listener_.heard, ElementsAre("done 2/1", "0 events"));
}

class Speculation : public ApplierTest {
 protected:
  Speculation() {
    applier_.allow_speculation();
    state_.feature_level.store(FeatureLevel(10));
    state_.space.publish(std::nullopt);
  }

  static CommittedEntry increment(uint64_t term, uint64_t index, std::string_view key) {
    command::BatchBuilder batch;
    add(batch, {"INCR", key});
    auto entry = std::make_shared<raft::Entry>();
    entry->id = {raft::Term(term), raft::Index(index)};
    entry->kind = raft::EntryKind::kCommands;
    entry->data = batch.take();
    BatchOrigin origin{2, index, {}};
    origin.brief = true;
    origin.answered = std::make_shared<std::atomic<bool>>();
    return {entry, origin};
  }
  void expect_nothing_shown() {
    EXPECT_TRUE(listener_.heard.empty());
    EXPECT_EQ(state_.visible_index.load(), 0u);
    EXPECT_EQ(state_.applied_index.load(), 0u);
    EXPECT_EQ(store_.get().new_reader()->begin().applied_state().key_count, 0u);
  }
  bool speculates(const CommittedEntry& entry) {
    applier_.post_proposed(entry);
    applier_.drain();
    return applier_.has_speculation();
  }
  void commit(const CommittedEntry& entry) { applier_.post_apply({entry}); }
  std::string run(std::string_view line) {
    applier_.drain();
    return command::testing::CommandRunner(store_.get())(line);
  }

  const CommittedEntry logged_ = increment(1, 1, "n");
  const std::vector<std::string> one_reply_{":1\r\n"};
};

TEST_F(Speculation, ShowsAnEntryOnlyAfterItsCommitAndExecutesItOnce) {
  ASSERT_TRUE(speculates(logged_));
  expect_nothing_shown();
  applier_.post_apply({logged_, increment(1, 2, "n")});
  EXPECT_EQ(run("INCR n"), "3");
  EXPECT_THAT(listener_.replies, ElementsAre(":1\r\n", ":2\r\n"));
}

TEST_F(Speculation, IsRepeatedIfTheCommitComesLate) {
  ASSERT_TRUE(speculates(logged_));
  for (const bool is_open : {true, false}) {
    applier_.tick();
    applier_.drain();
    ASSERT_EQ(applier_.has_speculation(), is_open);
  }
  expect_nothing_shown();
  commit(logged_);
  applier_.drain();
  ASSERT_FALSE(speculates(increment(1, 2, "n"))) << "the next may be late too";
  EXPECT_EQ(run("INCR n"), "2");
  EXPECT_EQ(listener_.replies, one_reply_);
}

TEST_F(Speculation, LetsACheckpointThroughWhenTheNodeStops) {
  ASSERT_TRUE(speculates(logged_));
  applier_.stop_speculating();
  applier_.drain();
  ASSERT_FALSE(applier_.has_speculation());
  EXPECT_TRUE(store_.get().checkpoint());
  expect_nothing_shown();
}

TEST_F(Speculation, DoesNotBeginAfterTheNodeHasBegunToStop) {
  applier_.post_proposed(logged_);
  applier_.stop_speculating();
  applier_.drain();
  EXPECT_FALSE(applier_.has_speculation());
}

TEST_F(Speculation, IsTakenBackBeforeTheLogWaitsForASlowDisk) {
  const auto persist = [this](const CommittedEntry& committed) {
    raft::PersistRequest request;
    request.entries = {committed.entry};
    log_writer_->post_persist(std::move(request));
    while (log_writer_->drain()) {
    }
  };
  clock_.step = std::chrono::milliseconds(10);
  persist(logged_);
  clock_.step = {};
  ASSERT_FALSE(log_writer_->quick());
  ASSERT_TRUE(speculates(logged_));
  files_.stall_syncs();
  persist(increment(1, 2, "n"));
  EXPECT_EQ(state_.wal_syncs.load(), 2U);
  EXPECT_FALSE(applier_.has_speculation());
}

TEST_F(Speculation, LeavesNoTraceIfAnotherEntryTakesItsPlace) {
  ASSERT_TRUE(speculates(logged_));
  commit(increment(2, 1, "other"));
  EXPECT_EQ(run("EXISTS n"), "0");
  EXPECT_EQ(run("EXISTS other"), "1");
  EXPECT_EQ(listener_.replies, one_reply_);
}

TEST_F(Speculation, GivesEventsToAClientThatBeganToListenDuringTheSync) {
  ASSERT_TRUE(speculates(logged_));
  state_.interest.add_all();
  commit(logged_);
  applier_.drain();
  EXPECT_EQ(listener_.heard, (std::vector<std::string>{"executed 2/1: 1", "1 events", "done 2/1"}));
}

TEST_F(Speculation, DoesNotAnswerABatchThatTimedOutDuringTheSync) {
  ASSERT_TRUE(speculates(logged_));
  EXPECT_TRUE(logged_.origin->claim_answer());
  commit({logged_.entry, std::nullopt});
  EXPECT_EQ(run("INCR n"), "2");
  EXPECT_TRUE(listener_.replies.empty());
}

TEST_F(Speculation, IsNotForAnEntryThatMayNotFit) {
  state_.space.publish(command::SpaceBudget{.limit = 1 << 20});
  EXPECT_FALSE(speculates(logged_));
}

TEST_F(Speculation, IsOnlyForTheNextEntry) {
  EXPECT_FALSE(speculates(increment(1, 2, "n")));
  commit(logged_);
  EXPECT_FALSE(speculates(logged_));
}

TEST_F(ApplierTest, RollsBackAScriptThatFollowsBriefEntries) {
  Applier applier{store_.get(), command::testing::test_table(), clock_, state_, listener_, waker_};
  applier.attach(*raft_, *log_writer_, snapshotter_);
  const auto post = [&](std::vector<std::string_view> words) {
    command::BatchBuilder batch;
    batch.set_work_limits({.script_steps_max = 10'000});
    batch.add(words);
    auto entry = std::make_shared<raft::Entry>();
    entry->id = {raft::Term(1), raft::Index(++index_)};
    entry->kind = raft::EntryKind::kCommands;
    entry->data = batch.take();
    applier.post_apply({{entry, std::nullopt}});
  };
  for (int i = 0; i < 100; ++i) {
    post({"SET", std::to_string(i), std::string(20'000, 'v')});
    applier.drain();
  }
  ASSERT_TRUE(store_.get().new_writer()->prefers_brief());
  post({"DEL", "1"});
  post({"EVAL", "redis.call('DEL', '2') while true do end", "0"});
  post({"DEL", "3"});
  applier.drain();
  command::testing::CommandRunner run(store_.get());
  EXPECT_EQ(run("EXISTS 1 3"), "0");
  EXPECT_EQ(run("EXISTS 2"), "1");
}

}  // namespace
}  // namespace kvorum::replica
