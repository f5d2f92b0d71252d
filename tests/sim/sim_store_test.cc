// The simulated store must behave like the real one in every way that the simulation relies on.
#include "tests/sim/cluster/sim_store.h"

#include <gtest/gtest.h>

#include "tests/sim/world.h"
#include "tests/storage/store/store_testing.h"

namespace kvorum::sim {
namespace {

using storage::append_row;
using storage::trim_rows;

class SimStoreTest : public testing::Test {
 protected:
  SimStoreTest() { crash(); }

  // Restarts with what is durable.
  void crash() {
    store_ = std::make_unique<SimStore>(SimStore::Context{
        .durable = durable_,
        .snapshots = snapshots_,
        .take_time = [] {},
        .has_room = [] { return true; },
        .step_fails = {},
        .working = working_,
    });
  }
  template <class Change>
  void write(const Change& change) {
    auto writer = store_->new_writer();
    storage::Transaction& transaction = writer->begin();
    change(transaction);
    ASSERT_TRUE(transaction.commit());
  }
  storage::HistoryRows rows() {
    auto reader = store_->new_reader();
    storage::View& view = reader->begin();
    storage::expect_history_matches(view);
    storage::HistoryRows found = storage::history_after(view);
    reader->end();
    return found;
  }

  Image durable_ = std::make_shared<const command::testing::MemoryStore>();
  std::map<std::string, Image> snapshots_;
  void use_working_set(uint64_t bytes_max) {
    working_ = WorkingOptions{bytes_max, [this] { before_step_(); }, &counts_};
  }
  // Changes every table.
  void write_revision(uint64_t revision) {
    write([revision](storage::Transaction& t) {
      const EventId id{revision, 0};
      t.erase(fmt::format("key{}", revision - 1));
      t.put(fmt::format("key{}", revision), {.modified = id, .created = id, .deadline = 9}, "v");
      t.put_element(fmt::format("row{}", revision), "v");
      append_row(t, id, "event");
      t.set_applied({raft::Term(1), raft::Index(revision)}, 1, revision);
    });
  }

  WorkingCounts counts_;
  std::function<void()> before_step_ = [] {};
  std::optional<WorkingOptions> working_;
  std::unique_ptr<SimStore> store_;
};

TEST_F(SimStoreTest, HasItsLastCheckpointAfterACrashAtEachStepOfAWriteBack) {
  use_working_set(0);
  crash();
  write_revision(1);
  ASSERT_TRUE(store_->checkpoint());
  const uint64_t hash = store_->hash();
  for (uint64_t step = 0; store_->hash() == hash; ++step) {
    ASSERT_EQ(counts_.crashes, step);
    write_revision(2);
    const uint64_t newer = store_->hash();
    before_step_ = [this, newer, left = step]() mutable {
      EXPECT_EQ(store_->hash(), newer);
      if (left-- == 0) throw PowerCut();
    };
    try {
      ASSERT_TRUE(store_->checkpoint());
      crash();
      ASSERT_EQ(store_->hash(), newer);
    } catch (const PowerCut&) {
      crash();
      ASSERT_EQ(store_->hash(), hash);
    }
  }
  EXPECT_GT(counts_.crashes, storage::kTableCount);
}

TEST_F(SimStoreTest, ExchangesImagesWithAWorkingSet) {
  write_revision(1);
  ASSERT_TRUE(store_->checkpoint());
  snapshots_["snapshot"] = durable_;
  write_revision(2);
  const uint64_t hash = store_->hash();
  use_working_set(1 << 20);
  crash();
  write_revision(7);
  ASSERT_TRUE(store_->replace("snapshot"));
  write_revision(2);
  EXPECT_EQ(store_->hash(), hash);
  ASSERT_TRUE(store_->checkpoint());
  working_.reset();
  crash();
  EXPECT_EQ(store_->hash(), hash);
}

TEST_F(SimStoreTest, HasItsLastCheckpointAfterACrash) {
  write([](storage::Transaction& t) {
    append_row(t, {1, 0}, "a");
    append_row(t, {2, 0}, "b");
    append_row(t, {3, 0}, "c");
    trim_rows(t, 1);
  });
  ASSERT_TRUE(store_->checkpoint());
  const storage::AppliedState state = store_->applied_state();
  const storage::HistoryRows held = rows();
  const uint64_t hash = store_->hash();
  EXPECT_EQ(held.size(), 2U);
  write([](storage::Transaction& t) {
    append_row(t, {4, 0}, "d");
    trim_rows(t, 2);
  });
  EXPECT_NE(store_->hash(), hash);
  crash();
  EXPECT_EQ(rows(), held);
  EXPECT_EQ(store_->applied_state(), state);
  EXPECT_EQ(store_->hash(), hash);
}

TEST_F(SimStoreTest, TakesTheHistoryOfASnapshot) {
  write([](storage::Transaction& t) { append_row(t, {9, 0}, "theirs"); });
  ASSERT_TRUE(store_->checkpoint());
  snapshots_["snapshot"] = durable_;
  const uint64_t hash = store_->hash();
  durable_ = std::make_shared<const command::testing::MemoryStore>();
  crash();
  write([](storage::Transaction& t) { append_row(t, {1, 0}, "mine"); });
  ASSERT_TRUE(store_->replace("snapshot"));
  EXPECT_EQ(store_->hash(), hash);
  EXPECT_EQ(rows(), (storage::HistoryRows{{{9, 0}, "theirs"}}));
  crash();
  EXPECT_EQ(store_->hash(), hash);
}

TEST_F(SimStoreTest, HashesAndKeepsTheRowsOfElements) {
  const uint64_t empty = store_->hash();
  write([](storage::Transaction& t) { t.put_element("row", "a"); });
  const uint64_t hash = store_->hash();
  EXPECT_NE(hash, empty);
  write([](storage::Transaction& t) { t.put_element("row", "b"); });
  EXPECT_NE(store_->hash(), hash);
  write([](storage::Transaction& t) { t.put_element("row", "a"); });
  EXPECT_EQ(store_->hash(), hash);
  auto writer = store_->new_writer();
  storage::Transaction& abandoned = writer->begin();
  abandoned.erase_element("row");
  abandoned.put_element("other", "a");
  abandoned.rollback();
  EXPECT_EQ(store_->hash(), hash);
  ASSERT_TRUE(store_->checkpoint());
  write([](storage::Transaction& t) { t.erase_element("row"); });
  EXPECT_EQ(store_->hash(), empty);
  crash();
  EXPECT_EQ(store_->hash(), hash);
}

TEST_F(SimStoreTest, HashesTheHistory) {
  write([](storage::Transaction& t) { append_row(t, {1, 0}, "row"); });
  const storage::HistoryState state = store_->applied_state().history;
  std::vector<uint64_t> hashes = {store_->hash()};
  const auto expect_another = [&] {
    const uint64_t hash = store_->hash();
    EXPECT_EQ(std::count(hashes.begin(), hashes.end(), hash), 0);
    hashes.push_back(hash);
  };
  for (uint64_t storage::HistoryState::*number :
       {&storage::HistoryState::max_bytes, &storage::HistoryState::max_age_ms,
        &storage::HistoryState::bytes, &storage::HistoryState::oldest_stamp}) {
    storage::HistoryState other = state;
    other.*number += 1;
    write([&](storage::Transaction& t) { t.set_history(other); });
    expect_another();
  }
  for (EventId storage::HistoryState::*id :
       {&storage::HistoryState::floor, &storage::HistoryState::last}) {
    storage::HistoryState other = state;
    (other.*id).change += 1;
    write([&](storage::Transaction& t) { t.set_history(other); });
    expect_another();
  }
  for (std::string_view row : {"wor", ""}) {
    write([&](storage::Transaction& t) {
      t.set_history(state);
      trim_rows(t, 1);
      append_row(t, {2, 0}, row);
      t.set_history({.floor = {}, .last = {}, .oldest = {2, 0}});
    });
    expect_another();
    write([&](storage::Transaction& t) {
      trim_rows(t, 1);
      append_row(t, {1, 0}, "row");
    });
  }
}

}  // namespace
}  // namespace kvorum::sim
