// Scrubs find damage on the disk while the store goes on working.
#include "storage/store/store_scrub.h"

#include "damaged_files.h"
#include "storage/store/store_tables.h"
#include "store_fixture.h"

namespace kvorum::storage {
namespace {

class StoreScrub : public StoreTest {
 protected:
  using Verdict = ScrubResult::Verdict;

  void SetUp() override {
    StoreTest::SetUp();
    write([](Transaction& t) {
      for (uint64_t i = 1; i <= 3000; ++i) {
        const std::string name = fmt::format("row{}.", i);
        t.put(name, made_at(i, 0, i), "v");
        t.put_element(name, "v");
        append_row(t, {i, 0}, name);
      }
    });
    ASSERT_TRUE(store_->checkpoint());
  }

  void flip_a_bit(const std::string& name) { flip_before(folder_.path() + "/" + name, "ow1500."); }
};

TEST_F(StoreScrub, FindsOneBitInAnyTable) {
  for (const char* name : {"keys.wt", "created.wt", "deadlines.wt", "elements.wt", "history.wt"}) {
    flip_a_bit(name);
    for (const bool bypasses_cache : {false, true}) {
      const ScrubResult result = store_->scrub({bypasses_cache});
      EXPECT_EQ(result.verdict, Verdict::kDamaged);
      EXPECT_TRUE(contains(result.reason, name)) << result.reason;
    }
    read([](View& view) { EXPECT_TRUE(view.get("row1500.")); });
    flip_a_bit(name);
    EXPECT_EQ(store_->scrub({true}).reason, "");
  }
}

TEST_F(StoreScrub, FindsARowThatAnIndexLacks) {
  for (const char* uri : {kCreatedUri, kDeadlinesUri}) {
    const std::string copy = folder_.path(uri);
    ASSERT_TRUE(store_->backup(copy));
    EXPECT_EQ(scrub_folder(copy, {}).reason, "");
    {
      const auto engine = open_engine({copy}, Presence::kMustExist);
      WtSession session(*engine.value());
      WtWalk index(session, uri);
      ASSERT_EQ(index.get()->next(index.get()), 0);
      ASSERT_EQ(index.get()->remove(index.get()), 0);
    }
    EXPECT_EQ(scrub_folder(copy, {}).verdict, Verdict::kDamaged);
  }
}

TEST_F(StoreScrub, IsNotMisledByCheckpointsOrByItsOwnEnd) {
  revision_ = 3000;
  int reads = 0;
  const auto change = [&](uint64_t) {
    if (++reads == 30) write([](Transaction& t) { t.erase_all(); });
    put(fmt::format("row{}.", reads * 17), "new");
    return reads % 4 != 0 || store_->checkpoint().has_value();
  };
  for (int last = 0; last < 60; last += 3) {
    int left = last;
    EXPECT_EQ(store_->scrub({false, [&left](uint64_t) { return left-- > 0; }}).verdict,
              Verdict::kUnknown);
  }
  EXPECT_EQ(store_->scrub({true, change}).reason, "");
  EXPECT_GT(reads, 30);
}

}  // namespace
}  // namespace kvorum::storage
