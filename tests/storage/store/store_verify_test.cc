// What a verification finds beyond checksums, what it does not mistake for damage, and what the
// engine's messages show.
#include <random>

#include "damaged_files.h"
#include "storage/store/frozen_store.h"
#include "storage/store/store_scrub.h"
#include "storage/store/wt_session.h"
#include "store_fixture.h"

namespace kvorum::storage {
namespace {

class StoreVerifies : public StoreTest {
 protected:
  void fill() {
    write([](Transaction& t) {
      for (uint64_t i = 1; i <= 3000; ++i) {
        const std::string name = fmt::format("secret{}.", i);
        t.put(name, made_at(i, 0, i), "v");
        t.put_element(name, "v");
        append_row(t, {i, 0}, std::string(100, 'h'));
      }
    });
    ASSERT_TRUE(store_->checkpoint());
  }
  std::string copy_named(const std::string& name) {
    CHECK(store_->backup(folder_.path(name)));
    return folder_.path(name);
  }
};

TEST_F(StoreVerifies, FindsAPageThatAnyTableOmits) {
  fill();
  for (const std::string name : {"keys", "created", "deadlines", "elements", "history"}) {
    const std::string copy = copy_named(name);
    omit_last_leaf(fmt::format("{}/{}.wt", copy, name));
    EXPECT_EQ(scrub_folder(copy, {}).verdict, ScrubResult::Verdict::kDamaged) << name;
    EXPECT_FALSE(FrozenStore::open_verified(copy, 8 << 20)) << name;
    EXPECT_FALSE(Store::verify(copy, 8 << 20)) << name;
  }
}

TEST_F(StoreVerifies, NeverDoubtsAStoreThatIsEmptiedCompactedAndCopied) {
  cache_bytes_ = 4 << 20;
  reopen();
  std::mt19937 random(1);
  std::unique_ptr<BackupSource> held;
  const auto row = [&random] { return fmt::format("{:0200}", random() % 20000); };
  for (int round = 0; round < 16; ++round) {
    write([&](Transaction& t) {
      if (random() % 4 == 0) t.erase_all();
      const std::string first = row();
      t.erase_elements(first, std::max(first, row()));
      for (auto left = random() % 3000; left > 0; --left) {
        t.put_element(row(), std::string(random() % 2000, 'e'));
      }
      // Some keys are too long for an inner page, or for any.
      t.put_element(std::string(random() % 200'000, '0') + row(), "long");
    });
    if (random() % 2 == 0) store_->write_back();
    if (random() % 3 == 0) continue;
    ASSERT_TRUE(store_->checkpoint());
    if (random() % 3 == 0) held = held ? nullptr : store_->open_backup().value();
    if (random() % 3 == 0) store_->compact(std::chrono::seconds(10));
    ASSERT_EQ(store_->scrub({}).reason, "") << "round " << round;
    if (!held && random() % 4 == 0) reopen();
  }
}

TEST_F(StoreVerifies, ShowsNoKeyAndNoPageInItsErrors) {
  fill();
  const std::string unsorted = copy_named("unsorted");
  const size_t at = bytes_of_file(unsorted + "/elements.wt").find("secret1001.");
  forge_block(unsorted + "/elements.wt", 4096,
              [at](std::string& block) { block.at(at - 4096 + 6) = '0'; });
  const ScrubResult result = scrub_folder(unsorted, {});
  EXPECT_TRUE(contains(result.reason, "incorrectly sorted")) << result.reason;
  EXPECT_FALSE(contains(result.reason, "secret")) << result.reason;

  EXPECT_EQ(without_user_data("[1:2], file:keys.wt: {4096, 8192, 0x1f}: (chunk 1 of 8): 00 73"),
            "");
  EXPECT_EQ(without_user_data("sorts before the page [1-2], earlier in the tree: a, b"),
            "sorts before the page [1-2], earlier in the tree");
}

}  // namespace
}  // namespace kvorum::storage
