// A damaged store shows every row that is left, and names each key that is not.
#include "storage/salvage/damaged_store.h"

#include <filesystem>
#include <random>

#include "storage/salvage/guarded_store.h"
#include "tests/storage/store/damaged_files.h"
#include "tests/storage/store/store_fixture.h"

namespace kvorum::storage {
namespace {

class DamagedStoreTest : public StoreTest {
 protected:
  using Contents = std::map<std::string, std::string>;

  void SetUp() override {
    StoreTest::SetUp();
    write([this](Transaction& t) {
      for (uint64_t i = 1; i <= 3000; ++i) {
        const std::string name = fmt::format("row{}.", i);
        t.put(name, made_at(i, 0, i), written_[name] = fmt::format("value{}.", i));
        append_row(t, {i, 0}, name);
      }
    });
    revision_ = 3000;
  }

  std::string copy() {
    std::string path = folder_.path(fmt::format("copy{}", ++copies_));
    CHECK(store_->checkpoint() && store_->backup(path));
    return path;
  }

  // Every key is either right, or named as lost. Returns how many are lost.
  size_t expect_accounted_for(DamagedStore& damaged) {
    const auto reader = damaged.rows().new_reader();
    View& view = reader->begin();
    Contents expected = written_;
    for (const auto& [key, loss] : damaged.losses().keys) expected.at(key).clear();
    EXPECT_TRUE(contents(view) == expected);
    read([&](View& intact) {
      EXPECT_TRUE(newest_first(view) == newest_first(intact));
      EXPECT_TRUE(due(view, 5000) == due(intact, 5000));
    });
    expect_history_matches(view);
    reader->end();
    return damaged.losses().keys.size();
  }

  Contents written_;
  int copies_ = 0;
};

TEST_F(DamagedStoreTest, ReadsWhatTheEngineReads) {
  std::mt19937 random(1);
  for (int round = 0; round < 3; ++round) {
    write([&](Transaction& t) {
      if (round == 1) t.erase_all(), written_.clear();
      for (int i = 0; i < 300; ++i) {
        // Also keys that need escaping, and keys that the engine stores outside of their pages.
        std::string key(i % 50 == 0 ? random() % 200'000 : random() % 3000,
                        i % 2 == 0 ? '\0' : 'k');
        if (i > 0) key += std::to_string(i);
        std::string value(random() % 3 == 0 ? 0 : random() % 20'000, 'v');
        t.put(key, made_at(++revision_), written_[key] = value);
      }
      t.put("", made_at(++revision_), written_[""] = "empty");
    });
    const auto damaged = DamagedStore::open(copy()).value();
    EXPECT_FALSE(damaged->found_damage());
    EXPECT_EQ(expect_accounted_for(*damaged), 0U);
  }
}

TEST_F(DamagedStoreTest, NamesTheKeysOfDamagedAndOmittedPages) {
  const std::string flipped = copy();
  for (const char* found : {"alue1.", "alue2000.", "alue999."}) {
    flip_before(flipped + "/keys.wt", found);
  }
  const std::string omitted = copy();
  omit_last_leaf(omitted + "/keys.wt");
  for (const std::string& path : {flipped, omitted}) {
    const auto damaged = DamagedStore::open(path).value();
    EXPECT_TRUE(damaged->losses().keys.contains("row999."));
    EXPECT_LT(expect_accounted_for(*damaged), 700U);
  }
  std::filesystem::remove(flipped + "/keys.wt");
  EXPECT_EQ(expect_accounted_for(*DamagedStore::open(flipped).value()), 3000U);
}

TEST_F(DamagedStoreTest, LosesNoKeyWithAnIndexOrTheHistory) {
  for (const char* name : {"/created.wt", "/deadlines.wt", "/history.wt"}) {
    const std::string path = copy();
    flip_before(path + name, "ow1500.");
    const auto damaged = DamagedStore::open(path).value();
    EXPECT_TRUE(damaged->found_damage());
    EXPECT_EQ(expect_accounted_for(*damaged), 0U) << name;
  }
}

TEST_F(DamagedStoreTest, AViewIsLostOnlyIfItNeedsALostKey) {
  for (const bool loses_names : {false, true}) {
    const std::string path = copy();
    flip_before(path + "/keys.wt", "alue2000.");
    for (const char* index : {"/created.wt", "/deadlines.wt"}) {
      if (loses_names) std::filesystem::resize_file(path + index, 4096);
    }
    const auto served = serve_damaged_store(DamagedStore::open(path).value());
    const auto reader = served->new_reader();
    const auto is_whole = [&](const auto& look) {
      look(reader->begin());
      const bool whole = reader->consistent();
      reader->end();
      return whole;
    };
    EXPECT_FALSE(is_whole([](View& view) { EXPECT_FALSE(view.get("row2000.")); }));
    EXPECT_FALSE(is_whole([](View& view) { contents(view, "row2"); }));
    EXPECT_EQ(is_whole([](View& view) { newest_first(view); }), !loses_names);
    EXPECT_EQ(is_whole([](View& view) { view.header("row2000.new"); }), !loses_names);
    EXPECT_TRUE(is_whole([](View& view) { EXPECT_EQ(view.get("row1.")->value, "value1."); }));
    EXPECT_TRUE(is_whole([](View& view) { EXPECT_EQ(contents(view, "row9").size(), 111U); }));
  }
}

TEST(DamagedStore, ReadsKeysInBlocksOfEitherSize) {
  for (const bool small_blocks : {true, false}) {
    const StoreFolder folder;
    {
      const auto store = *Store::open({.folder = folder.path(), .small_blocks = small_blocks});
      const auto writer = store->new_writer();
      Transaction& transaction = writer->begin();
      transaction.put("key", made_at(1, 0, 0), "value");
      ASSERT_TRUE(transaction.commit());
    }
    EXPECT_EQ(std::filesystem::file_size(folder.path() + "/keys.wt") < 8192, small_blocks);
    const auto damaged = *DamagedStore::open(folder.path());
    EXPECT_EQ(damaged->rows().new_reader()->begin().get("key").value().value, "value");
  }
}

}  // namespace
}  // namespace kvorum::storage
