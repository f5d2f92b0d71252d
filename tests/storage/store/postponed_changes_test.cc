// A write-back that changes more pages than the disk has room for, and a crash at each of its
// steps.
#include "storage/store/postponed_changes.h"

#include "storage/store/frozen_store.h"
#include "storage/store/store_folder.h"
#include "storage/store/store_tables.h"
#include "storage/store/wt_backing.h"
#include "storage/working_set/working_set.h"
#include "store_testing.h"

namespace kvorum::storage {
namespace {

class PostponedChanges : public testing::Test {
 protected:
  static constexpr uint64_t kKeys = 12'000;

  static std::string name(uint64_t number) { return fmt::format("k{:06}", number); }

  void SetUp() override {
    auto store = open_store(folder_.path());
    auto writer = store->new_writer();
    Transaction& transaction = writer->begin();
    for (uint64_t i = 0; i < kKeys; ++i)
      transaction.put(name(i), made_at(i + 1), std::string(1000, 'v'));
    for (uint64_t i = 0; i < 100; ++i) transaction.put_element(name(i), "old");
    transaction.set_applied(entry(1), 1, 1);
    ASSERT_TRUE(transaction.commit());
  }

  // Removes every fifth key, and replaces a range of elements by a large one within it.
  void write_back(StoreOptions options) {
    options.folder = folder_.path();
    StoreEngine engine(std::move(open_engine(options, Presence::kMustExist).value()));
    WorkingSet set(
        {.bytes_max = 64 << 20, .new_backing_reader = [&] { return new_wt_reader(engine); }},
        read_checkpointed_state(engine.connection(), options.folder).value());
    const auto writer = set.new_writer();
    Transaction& transaction = writer->begin();
    for (uint64_t i = 0; i < kKeys; i += 5) transaction.erase(name(i));
    transaction.erase_elements(name(0), name(99));
    transaction.put_element(name(50), std::string(50'000, 'n'));
    transaction.set_applied(entry(2), 2, 2);
    ASSERT_TRUE(transaction.commit());
    set.write_back(*new_sparing_writer(engine, [] { return uint64_t{0}; }));
  }

  // The engine announces each checkpoint. A copy of the files from then is what a crash would
  // leave.
  std::vector<std::string> crash_at_each_checkpoint() {
    std::vector<std::string> crashed;
    StoreOptions options;
    options.engine_options = "verbose=[checkpoint]";
    options.log = [&](StoreSeverity, std::string_view message) {
      if (message.find("starting transaction") == std::string_view::npos) return;
      std::filesystem::copy(folder_.path(),
                            crashed.emplace_back(folder_.path(std::to_string(crashed.size()))));
    };
    write_back(options);
    return crashed;
  }
  static bool is_interrupted(const std::string& folder) {
    return has_postponed_changes(*open_engine({folder}, Presence::kMustExist).value());
  }

  static void expect_whole(View& view) {
    const bool changed = view.applied_state().applied == entry(2);
    EXPECT_EQ(keys_in_order(view).size(), changed ? kKeys / 5 * 4 : kKeys);
    EXPECT_EQ(view.count_elements("a", "z"), changed ? 1U : 100U);
    EXPECT_EQ(view.element(name(50)).value_or("").size(), changed ? 50'000U : 3U);
    expect_indexes_match(view);
  }
  static void expect_opens_whole(const std::string& folder) {
    expect_whole(FrozenStore::open_verified(folder, 8 << 20).value()->view());
    const auto store = open_store(folder);
    expect_whole(store->new_long_reader()->begin());
    EXPECT_EQ(store->scrub({}).reason, "");
  }

  StoreFolder folder_;
};

TEST_F(PostponedChanges, NeedRoomForOnlyAPartOfThePages) {
  const uint64_t before = folder_bytes(folder_.path());
  write_back({});
  EXPECT_LT(folder_bytes(folder_.path()), before + before / 3);
  EXPECT_EQ(inspect_store(folder_.path()).value().applied, entry(2));
  expect_opens_whole(folder_.path());
}

TEST_F(PostponedChanges, SurviveACrashAfterAnyCheckpoint) {
  int interrupted = 0;
  for (const std::string& folder : crash_at_each_checkpoint()) {
    interrupted += is_interrupted(folder) ? 1 : 0;
    expect_opens_whole(folder);
  }
  EXPECT_GE(interrupted, 3);
}

// With the small cache, the transaction has to wait for them.
TEST_F(PostponedChanges, AreNotWrittenByOpeningButBeforeLaterChanges) {
  std::vector<std::string> crashed = crash_at_each_checkpoint();
  std::erase_if(crashed, std::not_fn(is_interrupted));
  ASSERT_GE(crashed.size(), 2U);
  for (const std::string& folder : crashed) {
    const auto store = open_store(folder, folder == crashed.front() ? 1 << 20 : 64 << 20);
    std::filesystem::copy(folder, folder + ".opened");
    EXPECT_TRUE(is_interrupted(folder + ".opened"));
    EXPECT_EQ(store->is_behind(), folder == crashed.front());
    const auto writer = store->new_writer();
    Transaction& transaction = writer->begin();
    transaction.put(name(kKeys - 5), made_at(kKeys + 1), "again");
    ASSERT_TRUE(transaction.erase(name(1)));
    ASSERT_TRUE(transaction.commit());
    ASSERT_TRUE(store->checkpoint());
    ASSERT_TRUE(store->backup(folder + ".backup"));
    EXPECT_FALSE(is_interrupted(folder + ".backup"));
    const auto copy = FrozenStore::open_verified(folder + ".backup", 8 << 20).value();
    expect_whole(copy->view());
    EXPECT_EQ(copy->view().get(name(kKeys - 5)).value().value, "again");
  }
}

TEST_F(PostponedChanges, AreDroppedWithTheStateThatASnapshotReplaces) {
  const std::string snapshot = folder_.path("snapshot");
  ASSERT_TRUE(open_store(folder_.path())->backup(snapshot));
  const std::vector<std::string> crashed = crash_at_each_checkpoint();
  const auto interrupted = std::ranges::find_if(crashed, is_interrupted);
  ASSERT_NE(interrupted, crashed.end());
  const auto store = open_store(*interrupted, 1 << 20);
  ASSERT_TRUE(store->replace(snapshot));
  EXPECT_FALSE(store->is_behind());
  EXPECT_EQ(store->checkpoint().value().applied, entry(1));
  expect_whole(store->new_long_reader()->begin());
}

}  // namespace
}  // namespace kvorum::storage
