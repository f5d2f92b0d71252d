// Redo files take a store that has crashed from its checkpoint to a later commit, or change
// nothing.
#include <chrono>
#include <filesystem>
#include <fstream>
#include <thread>

#include "small_disk.h"
#include "store_fixture.h"

namespace kvorum::storage {
namespace {

namespace fs = std::filesystem;

class RedoFilesTest : public StoreTest {
 protected:
  struct State {
    AppliedState applied;
    std::map<std::string, std::string> keys;
    uint64_t elements = 0;
    HistoryRows history;
    bool operator==(const State&) const = default;
  };

  void SetUp() override {
    reopen();
    store_->open_redo(folder_.path("redo"), [](raft::EntryId) { return true; });
    states_.push_back(state_of(*store_));
  }

  static State state_of(Store& store) {
    const std::unique_ptr<Reader> reader = store.new_long_reader();
    View& view = reader->begin();
    expect_indexes_match(view);
    return {view.applied_state(), contents(view), view.count_elements("a", "z"),
            history_after(view)};
  }

  // Entry n leads to states_[n].
  void execute_entry() {
    const uint64_t index = states_.size();
    write([&](Transaction& t) {
      for (uint64_t i = 0; i < 50; ++i) {
        const std::string key = fmt::format("k{}", (index * 31 + i * 7) % 120);
        if (i % 5 == 0) {
          t.erase(key);
        } else {
          t.put(key, made_at(++revision_, 0, index), fmt::format("{}", index));
        }
        t.put_element(fmt::format("e{:04}", index * 50 + i), "v");
      }
      t.erase_elements("e", fmt::format("e{:04}", index * 20));
      append_row(t, {revision_, 0}, "event");
      if (index == 2) t.set_configuration(only_voter(7));
      t.set_applied(entry(index), index, revision_);
    });
    states_.push_back(state_of(*store_));
  }

  template <class Condition>
  static void await(const Condition& condition) {
    for (int waits = 0; !condition(); ++waits) {
      ASSERT_LT(waits, 60'000);
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
  }

  void execute_and_save(int entries) {
    for (; entries > 0; --entries) {
      const uint64_t before = store_->stats().redo_bytes;
      execute_entry();
      store_->extend_redo();
      await([&] { return store_->stats().redo_bytes > before; });
    }
  }

  // What a start finds after a crash, if the log reaches `logged`. `damage` gets the sorted files.
  using Files = std::vector<fs::path>;
  State after_crash(const std::function<void(const Files&)>& damage = {}, uint64_t logged = 1000,
                    uint64_t cache_bytes = 64 << 20) {
    const StoreFolder copy;
    EXPECT_TRUE(store_->backup(copy.path()));
    fs::copy(folder_.path("redo"), copy.path("redo"));
    Files files(fs::directory_iterator(copy.path("redo")), {});
    std::ranges::sort(files);
    if (damage) damage(files);
    const std::unique_ptr<Store> store = open_store(copy.path(), cache_bytes);
    store->open_redo(copy.path("redo"),
                     [logged](raft::EntryId id) { return id.index.value() <= logged; });
    State loaded = state_of(*store);
    EXPECT_TRUE(store->checkpoint());
    EXPECT_TRUE(state_of(*store) == loaded);
    return loaded;
  }

  std::vector<State> states_;
};

TEST_F(RedoFilesTest, LeadToTheLastSavedCommit) {
  execute_and_save(4);
  execute_entry();
  EXPECT_TRUE(store_->extend_redo());
  EXPECT_EQ(store_->stats().checkpoints, 0U);
  const auto without_later = [](const Files& files) {
    for (size_t i = 4; i < files.size(); ++i) fs::remove(files[i]);
  };
  EXPECT_TRUE(after_crash(without_later) == states_[4]);
  EXPECT_TRUE(after_crash(without_later, 1000, 1 << 20) == states_[4]);
}

TEST_F(RedoFilesTest, LeadNoFurtherThanTheLog) {
  execute_and_save(4);
  EXPECT_TRUE(after_crash({}, 2) == states_[2]);
}

TEST_F(RedoFilesTest, EndBeforeOneThatIsMissingOrDamaged) {
  execute_and_save(3);
  EXPECT_TRUE(after_crash([](const Files& files) { fs::remove(files[1]); }) == states_[1]);
  for (const uint64_t eighths : {0U, 1U, 7U}) {
    const auto shorten = [eighths](const Files& files) {
      fs::resize_file(files[1], fs::file_size(files[1]) * eighths / 8);
    };
    const auto spoil = [eighths](const Files& files) {
      std::fstream file(files[2], std::ios::in | std::ios::out | std::ios::binary);
      file.seekp(static_cast<std::streamoff>(fs::file_size(files[2]) * eighths / 8)) << "damage";
    };
    EXPECT_TRUE(after_crash(shorten) == states_[1]);
    EXPECT_TRUE(after_crash(spoil) == states_[2]);
  }
  const auto cut_end = [](const Files& files) {
    fs::resize_file(files[2], fs::file_size(files[2]) - 8);
  };
  EXPECT_TRUE(after_crash(cut_end) == states_[2]);
}

TEST_F(RedoFilesTest, ContinueAcrossAWriteBackAndACheckpoint) {
  execute_and_save(2);
  execute_entry();
  const uint64_t before = store_->stats().redo_bytes;
  store_->write_back();
  await([&] { return store_->stats().redo_bytes > before; });
  execute_and_save(1);
  EXPECT_TRUE(after_crash() == states_[4]);
  execute_entry();
  ASSERT_TRUE(store_->checkpoint());
  await([&] { return store_->stats().redo_bytes == 0; });
  execute_and_save(2);
  EXPECT_TRUE(after_crash() == states_[7]);
}

TEST_F(RedoFilesTest, AskForACheckpointAfterAGap) {
  execute_and_save(1);
  store_->drop_redo();
  await([&] { return !store_->extend_redo(); });
  EXPECT_TRUE(fs::is_empty(folder_.path("redo")));
  execute_entry();
  ASSERT_TRUE(store_->checkpoint());
  await([&] { return store_->extend_redo(); });
  execute_and_save(1);
  EXPECT_TRUE(after_crash() == states_[3]);
}

// Unlike a replay, loading them could not take checkpoints while these still fit.
TEST_F(RedoFilesTest, AreDroppedAtAStartOnASmallDisk) {
  execute_and_save(2);
  const StoreFolder copy;
  ASSERT_TRUE(store_->backup(copy.path()));
  fs::copy(folder_.path("redo"), copy.path("saved"));
  reader_.reset();
  writer_.reset();
  store_.reset();  // its threads would be missing in the child process
  on_small_disk(copy.path("redo"), 16, [&copy] {
    fs::copy(copy.path("saved"), copy.path("redo"));
    CHECK(!fs::is_empty(copy.path("redo")));
    const std::unique_ptr<Store> store = open_store(copy.path());
    store->open_redo(copy.path("redo"), [](raft::EntryId) { return true; });
    CHECK(store->applied_state().applied == raft::EntryId());
    CHECK(fs::is_empty(copy.path("redo")));
  });
}

TEST_F(RedoFilesTest, AreGoneAfterAStop) {
  execute_and_save(2);
  reopen();
  EXPECT_TRUE(fs::is_empty(folder_.path("redo")));
  EXPECT_TRUE(state_of(*store_) == states_[2]);
}

}  // namespace
}  // namespace kvorum::storage
