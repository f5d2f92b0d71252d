// Copies of rows that a reader keeps: what it sees must be the same with and without them.
#include <map>

#include "base/splitmix64.h"
#include "store_testing.h"

namespace kvorum::storage {
namespace {

constexpr size_t kRowBytes = 64 << 10;

class StoreRows : public testing::Test {
 protected:
  void put(const std::string& key, const std::string& value) {
    Transaction& transaction = writer_->begin();
    transaction.put(key, made_at(++revision_), value);
    ASSERT_TRUE(transaction.commit());
  }
  std::optional<std::string> value_of(View& view, const std::string& key) {
    const std::optional<Record> record = view.get(key);
    return record ? std::optional(std::string(record->value)) : std::nullopt;
  }
  std::optional<std::string> read(const std::string& key) {
    const auto value = value_of(reader_->begin(), key);
    reader_->end();
    return value;
  }

  StoreFolder folder_;
  std::unique_ptr<Store> store_ =
      *Store::open({.folder = folder_.path(), .cache_bytes = 64 << 20, .row_bytes_max = kRowBytes});
  std::unique_ptr<Writer> writer_ = store_->new_writer();
  std::unique_ptr<Reader> reader_ = store_->new_reader();
  uint64_t revision_ = 0;
};

TEST_F(StoreRows, AreKeptAndReplaced) {
  put("a", "1");
  EXPECT_EQ(read("a"), "1");
  EXPECT_GT(reader_->row_bytes(), 0U);
  EXPECT_EQ(read("a"), "1");
  put("a", "2");
  EXPECT_EQ(read("a"), "2");
  EXPECT_EQ(read("a"), "2");
}

TEST_F(StoreRows, DoNotOutliveTheirKey) {
  put("a", "1");
  EXPECT_EQ(read("a"), "1");
  Transaction& erasing = writer_->begin();
  EXPECT_TRUE(erasing.erase("a"));
  ASSERT_TRUE(erasing.commit());
  EXPECT_EQ(read("a"), std::nullopt);
  put("a", "2");
  EXPECT_EQ(read("a"), "2");
  Transaction& emptying = writer_->begin();
  emptying.erase_all();
  ASSERT_TRUE(emptying.commit());
  EXPECT_EQ(read("a"), std::nullopt);
}

TEST_F(StoreRows, OfAViewAreOfOneState) {
  put("a", "1");
  put("b", "1");
  EXPECT_EQ(read("a"), "1");
  View& view = reader_->begin();
  put("a", "2");
  put("b", "2");
  // Whether or not there is a copy.
  EXPECT_EQ(value_of(view, "a"), "1");
  EXPECT_EQ(value_of(view, "b"), "1");
  reader_->end();
  EXPECT_EQ(read("a"), "2");
  EXPECT_EQ(read("b"), "2");
}

TEST_F(StoreRows, DoNotShowWhatWasRolledBack) {
  put("a", "1");
  Transaction& transaction = writer_->begin();
  transaction.put("a", made_at(++revision_), "2");
  EXPECT_EQ(read("a"), "1");
  transaction.rollback();
  EXPECT_EQ(read("a"), "1");
  put("b", "1");
  EXPECT_EQ(read("a"), "1");
}

TEST_F(StoreRows, AreThoseOfTheStateThatReplacedTheOther) {
  StoreFolder other;
  {
    auto store = Store::open({.folder = other.path(), .cache_bytes = 64 << 20});
    auto writer = (*store)->new_writer();
    Transaction& transaction = writer->begin();
    transaction.put("a", made_at(1), "other");
    ASSERT_TRUE(transaction.commit());
    ASSERT_TRUE((*store)->checkpoint());
  }
  put("a", "1");
  EXPECT_EQ(read("a"), "1");
  ASSERT_TRUE(store_->replace(other.path()));
  EXPECT_EQ(read("a"), "other");
}

// Many more rows than there is room for, and views that stay open while others change them.
TEST_F(StoreRows, AgreeWithTheStoreUnderRandomChanges) {
  std::map<std::string, std::string> now;
  uint64_t random = 7;
  const auto any_key = [&random] { return fmt::format("key{}", splitmix64(random) % 3000); };
  for (int round = 0; round < 300; ++round) {
    const std::map<std::string, std::string> seen = now;
    View& view = reader_->begin();
    for (int step = 0; step < 30; ++step) {
      if (step % 3 == 0) {
        const std::string key = any_key();
        now[key] = std::string(splitmix64(random) % 100, 'v') + std::to_string(revision_);
        put(key, now[key]);
      }
      const std::string key = any_key();
      const auto expected = seen.find(key);
      ASSERT_EQ(value_of(view, key),
                expected == seen.end() ? std::nullopt : std::optional(expected->second));
    }
    reader_->end();
    ASSERT_LE(reader_->row_bytes(), kRowBytes + 4096);
  }
}

}  // namespace
}  // namespace kvorum::storage
