// A checkpoint is held open and read while the store continues.
#include <atomic>
#include <fstream>
#include <random>
#include <thread>

#include "storage/store/frozen_store.h"
#include "store_testing.h"
#include "tests/base/sanitized.h"

namespace kvorum::storage {
namespace {

namespace fs = std::filesystem;

void put(Writer& writer, uint64_t index, const std::string& value = "v") {
  Transaction& transaction = writer.begin();
  transaction.put(fmt::format("k{}", index % 2000), made_at(index), value);
  append_row(transaction, {index, 0}, value);
  if (index > 100) trim_rows(transaction, 1);
  transaction.set_proposer({raft::NodeId(7), 1, index, raft::Index(index)});
  transaction.set_applied(entry(index), index, index);
  CHECK(transaction.commit());
}

// Copies `source` to `folder` piece by piece and calls `between` after each.
template <class Between>
void stream(BackupSource& source, const std::string& folder, size_t piece, const Between& between) {
  fs::create_directories(folder);
  std::vector<char> buffer(piece);
  for (size_t file = 0; file < source.files().size(); ++file) {
    const BackupSource::File& from = source.files()[file];
    std::ofstream to(fs::path(folder) / from.name, std::ios::binary);
    for (uint64_t offset = 0; offset < from.bytes;) {
      Result<size_t> got = source.read(file, offset, buffer);
      ASSERT_TRUE(got) << got.error().message;
      ASSERT_EQ(*got, std::min<uint64_t>(piece, from.bytes - offset));
      to.write(buffer.data(), static_cast<std::streamsize>(*got));
      offset += *got;
      between();
    }
  }
}

TEST(BackupSource, KeepsItsCheckpointWhileTheStoreContinues) {
  StoreFolder folder;
  auto store = open_store(folder.path());
  auto writer = store->new_writer();
  uint64_t index = 0;
  const std::string value(300, 'v');
  while (index < 2000) put(*writer, ++index, value);
  ASSERT_TRUE(store->checkpoint());
  put(*writer, ++index);  // not in the checkpoint
  auto opened = store->open_backup();
  ASSERT_TRUE(opened) << opened.error().message;
  std::unique_ptr<BackupSource> source = std::move(*opened);
  EXPECT_EQ(source->applied_state().applied, entry(2000));
  EXPECT_EQ(source->files().back().name, "WiredTiger.backup");
  std::mt19937_64 random(3);
  stream(*source, folder.path("copy"), full_size() ? 9000 : 27'000, [&] {
    for (int i = 0; i < 50; ++i) put(*writer, ++index, std::string(random() % 1000, 'w'));
    if (random() % 3 != 0) return;
    ASSERT_TRUE(store->checkpoint());
    Transaction& transaction = writer->begin();
    transaction.erase_all();
    ASSERT_TRUE(transaction.commit());
    ASSERT_TRUE(store->checkpoint());
  });
  const AppliedState expected = source->applied_state();
  source.reset();
  auto copy = open_store(folder.path("copy"));
  EXPECT_EQ(copy->applied_state(), expected);
  ASSERT_NE(expected.find_proposer(raft::NodeId(7)), nullptr);
  EXPECT_EQ(expected.find_proposer(raft::NodeId(7))->sequence, 2000u);
  auto reader = copy->new_reader();
  View& view = reader->begin();
  auto all = contents(view);
  EXPECT_EQ(all.size(), 2000u);
  for (const auto& [key, found] : all) EXPECT_EQ(found, value) << key;
  expect_indexes_match(view);
  EXPECT_EQ(history_after(view).size(), 100u);
  EXPECT_EQ(history_before(view).front().first, (EventId{2000, 0}));
  expect_history_matches(view);
  reader->end();
}

TEST(BackupSource, IsReadOnAnotherThreadBesideTheWriterAndCheckpoints) {
  StoreFolder folder;
  auto store = open_store(folder.path());
  put(*store->new_writer(), 1);
  std::atomic<bool> streaming{true};
  std::thread writes([&] {
    auto writer = store->new_writer();
    for (uint64_t index = 2; streaming.load(); ++index) put(*writer, index);
  });
  std::thread checkpoints([&] {
    while (streaming.load()) ASSERT_TRUE(store->checkpoint());
  });
  for (int round = 0; round < 3; ++round) {
    ASSERT_TRUE(store->checkpoint());
    auto source = store->open_backup();
    ASSERT_TRUE(source) << source.error().message;
    const std::string name = fmt::format("copy{}", round);
    std::thread reads([&] {
      stream(**source, folder.path(name), 4096, [] {});
      auto copy = open_store(folder.path(name));
      EXPECT_EQ(copy->applied_state(), (*source)->applied_state());
      auto reader = copy->new_reader();
      View& view = reader->begin();
      expect_indexes_match(view);
      expect_history_matches(view);
      reader->end();
      source->reset();  // destroyed on the thread that used it
    });
    reads.join();
  }
  streaming.store(false);
  writes.join();
  checkpoints.join();
}

// "copy" has the checkpoint of entry 1. "crashed" is the store during that copy, after a checkpoint
// of entry 2.
class CrashDuringACopy : public testing::Test {
 protected:
  void SetUp() override {
    auto store = open_store(folder_.path());
    put(*store->new_writer(), 1);
    ASSERT_TRUE(store->checkpoint());
    auto source = store->open_backup();
    ASSERT_TRUE(source);
    put(*store->new_writer(), 2);
    ASSERT_TRUE(store->checkpoint());
    stream(**source, copy_, 4096, [] {});
    fs::copy(folder_.path(), crashed_);
  }

  static void expect_keys(const std::string& folder, uint64_t count) {
    EXPECT_EQ(inspect_store(folder).value().applied, entry(count));
    EXPECT_EQ(contents(FrozenStore::open_verified(folder, 1 << 20).value()->view()).size(), count);
    const auto store = open_store(folder);
    EXPECT_EQ(store->applied_state().applied, entry(count));
    EXPECT_EQ(contents(store->new_reader()->begin()).size(), count);
  }

  StoreFolder folder_;
  const fs::path copy_ = folder_.path("copy");
  const fs::path crashed_ = folder_.path("crashed");
};

TEST_F(CrashDuringACopy, LeavesTheLastCheckpointAndNothingThatMisleadsOlderVersions) {
  EXPECT_FALSE(fs::exists(crashed_ / "WiredTiger.backup"));
  expect_keys(crashed_, 2);
}

TEST_F(CrashDuringACopy, OfAnOlderVersionLeavesTheLastCheckpoint) {
  fs::copy(copy_ / "WiredTiger.backup", crashed_);
  expect_keys(crashed_, 2);
}

TEST_F(CrashDuringACopy, DiffersFromACopyWhoseFirstOpeningWasInterrupted) {
  std::ofstream(copy_ / "WiredTiger.wt") << "not checkpointed";
  std::ofstream(copy_ / "WiredTiger.turtle") << "file:WiredTiger.wt\ncheckpoint=,checkpoint_lsn=\n";
  expect_keys(copy_, 1);
}

TEST_F(CrashDuringACopy, DiffersFromACopyWhoseTurtleFileWasNotRenamedYet) {
  std::ofstream(copy_ / "WiredTiger.wt") << "not checkpointed";
  std::ofstream(copy_ / "WiredTiger.turtle.set") << "";
  expect_keys(copy_, 1);
}

TEST(BackupSource, KeepsOneCopyHoweverManyCheckpointsFollow) {
  StoreFolder folder;
  auto store = open_store(folder.path());
  auto writer = store->new_writer();
  std::unique_ptr<BackupSource> source;
  uint64_t one_copy = 0;
  for (uint64_t index = 1; index <= 24'000; ++index) {
    put(*writer, index, std::string(300, 'v'));
    if (index % 2000 != 0) continue;
    ASSERT_TRUE(store->checkpoint());
    if (source != nullptr) continue;
    source = std::move(store->open_backup().value());
    one_copy = store->stats().file_bytes;
  }
  EXPECT_LT(store->stats().file_bytes, 4 * one_copy);
}

// A later copy also lists the checkpoints that others hold, and must outlast those holders.
TEST(BackupSource, OverlapsWithAFewOthers) {
  StoreFolder folder;
  auto store = open_store(folder.path());
  auto writer = store->new_writer();
  uint64_t index = 0;
  const auto rewrite = [&] {
    for (int i = 0; i < 2000; ++i) put(*writer, ++index, std::string(100, 'v'));
    CHECK(store->checkpoint());
  };
  std::vector<std::unique_ptr<BackupSource>> sources;
  for (rewrite(); sources.size() < 3; rewrite())
    sources.push_back(std::move(store->open_backup().value()));
  EXPECT_FALSE(store->open_backup());
  for (auto& source : sources) {
    const std::string copy = folder.path(std::to_string(index));
    stream(*source, copy, 1 << 20, [] {});
    const Result<AppliedState> verified = Store::verify(copy, 8 << 20);
    ASSERT_TRUE(verified) << verified.error().message;
    EXPECT_EQ(*verified, source->applied_state());
    source.reset();
    rewrite();
    rewrite();
  }
  EXPECT_TRUE(store->open_backup());
}

TEST(BackupSource, EndsWhereItsFilesEnd) {
  StoreFolder folder;
  auto store = open_store(folder.path());
  auto source = store->open_backup();
  ASSERT_TRUE(source);
  const uint64_t bytes = (*source)->files()[0].bytes;
  ASSERT_GT(bytes, 0u);
  char buffer[16];
  EXPECT_EQ((*source)->read(0, bytes - 1, buffer).value(), 1u);
  EXPECT_EQ((*source)->read(0, bytes, buffer).value(), 0u);
  EXPECT_EQ((*source)->read(0, bytes + 100, buffer).value(), 0u);
}

TEST(BackupSource, EndsBeforeItsStore) {
  EXPECT_DEATH(
      {
        StoreFolder folder;
        auto store = open_store(folder.path());
        auto source = store->open_backup();
        store.reset();
      },
      "outlives its backups");
}

}  // namespace
}  // namespace kvorum::storage
