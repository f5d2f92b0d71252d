#include "storage/store/record_compression.h"

#include <random>

#include "base/feature_level.h"
#include "storage/store/store_format.h"
#include "storage/store/wt_session.h"
#include "store_fixture.h"

namespace kvorum::storage {
namespace {

// Its beginning is random, and the rest repeats that.
std::string repetitive_text(std::mt19937_64& random, size_t bytes, size_t random_bytes) {
  std::string text;
  while (text.size() < bytes) {
    const size_t at = text.size();
    text.push_back(at < random_bytes ? static_cast<char>(random()) : text[at - random_bytes]);
  }
  return text;
}

TEST(RecordCompression, GivesBackAnyRecordAndNeverLengthensOne) {
  std::mt19937_64 random(1);
  std::string compressed;
  std::string expanded;
  int shortened = 0;
  for (int i = 0; i < 500; ++i) {
    const size_t bytes = i < 4 ? (1 << 20) - 3 + static_cast<size_t>(i) : random() % 1000;
    const std::string record = '\x30' + repetitive_text(random, bytes, 1 + random() % 1000);
    const std::string_view stored = compress_record(record, compressed);
    ASSERT_LE(stored.size(), record.size());
    ASSERT_TRUE(expand_record(stored, expanded) == record) << record.size() << " bytes";
    shortened += stored.size() < record.size() ? 1 : 0;
  }
  EXPECT_GT(shortened, 100);
  EXPECT_LT(shortened, 400);
}

TEST(RecordCompressionDeathTest, EndsTheProcessAtARecordThatIsCutShort) {
  std::string buffer;
  const std::string stored(compress_record(std::string(1000, '\0'), buffer));
  EXPECT_DEATH(expand_record(stored.substr(0, stored.size() - 1), buffer), "damaged");
}

class CompressingStore : public StoreTest {
 protected:
  // Returns by how much the files grow.
  uint64_t fill_at_level(FeatureLevel level) {
    raft::Configuration configuration = only_voter(1);
    configuration.level = level;
    const uint64_t before = store_->stats().file_bytes;
    write([&](Transaction& t) {
      t.set_configuration(configuration);
      for (int i = 0; i < 1000; ++i) {
        const std::string key = fmt::format("{}:{:04}", level, i);
        expected_[key] = repetitive_text(random_, 1000, 50);
        t.put(key, made_at(++revision_), expected_[key]);
      }
    });
    reopen();
    return store_->stats().file_bytes - before;
  }

  uint32_t stored_format() {
    reader_.reset();
    writer_.reset();
    store_.reset();
    uint32_t format = 0;
    {
      const auto connection = WtConnection::open(folder_.path(), "create", {});
      WtSession session(*connection.value());
      WtWalk meta(session, kMetaUri);
      set_key(meta.get(), kMetaFormat);
      if (meta.get()->search(meta.get()) == 0) format = get_u32_le(value_of(meta.get()).data());
    }
    reopen();
    return format;
  }

  std::mt19937_64 random_{1};
  std::map<std::string, std::string> expected_;
};

// Until then, an older version may have to read the files.
TEST_F(CompressingStore, BeginsWithItsFeatureLevel) {
  EXPECT_GT(fill_at_level(kAnySize.previous()), 1'000'000U);
  EXPECT_EQ(stored_format(), 3U);
  EXPECT_LT(fill_at_level(kAnySize), 300'000U);
  EXPECT_EQ(stored_format(), 4U);
  read([&](View& view) { EXPECT_EQ(contents(view), expected_); });
  reopen();
  write([&](Transaction& t) {
    for (const auto& [key, value] : expected_) EXPECT_EQ(t.get(key).value().value, value);
  });
}

}  // namespace
}  // namespace kvorum::storage
