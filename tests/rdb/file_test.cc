#include <gtest/gtest.h>

#include <algorithm>

#include "rdb/codec.h"
#include "rdb/crc64.h"
#include "rdb/file_reader.h"
#include "rdb/file_writer.h"

namespace kvorum::rdb {
namespace {

class RdbFile : public ::testing::Test {
 protected:
  Status store(uint64_t offset, std::string_view bytes) {
    ++writes_;
    if (full_) return fail("full");
    longest_write_ = std::max(longest_write_, bytes.size());
    bytes_.replace(offset, bytes.size(), bytes);
    return ok();
  }

  void finish() {
    ASSERT_TRUE(writer_.finish());
    write_checksum(crc64(bytes_), bytes_);
    unread_ = bytes_;
  }

  std::string bytes_;
  std::string_view unread_;
  size_t writes_ = 0;
  size_t longest_write_ = 0;
  bool full_ = false;
  FileWriter writer_{
      [this](uint64_t offset, std::string_view bytes) { return store(offset, bytes); }};
  FileReader reader_{[this](size_t bytes_max) -> Result<std::string_view> {
    const std::string_view bytes = unread_.substr(0, bytes_max);
    unread_.remove_prefix(bytes.size());
    return bytes;
  }};
};

TEST_F(RdbFile, IsReadAsItWasWritten) {
  writer_.library("code");
  writer_.database(3);
  writer_.key("scores", 1234, Type::kSortedSet);
  writer_.value().count(1);
  writer_.value().scored("a", 1.5);
  finish();
  EXPECT_TRUE(bytes_.starts_with("REDIS0010"));
  EXPECT_EQ(reader_.next().value().body, "code");
  const FileItem key = reader_.next().value();
  EXPECT_EQ(key.name, "scores");
  EXPECT_EQ(key.db, 3U);
  EXPECT_EQ(key.deadline, 1234U);
  EXPECT_TRUE(decode_body(key.body) == Value(SortedSet{{{1.5, "a"}}}));
  EXPECT_EQ(reader_.next().value().kind, FileItem::Kind::kEnd);
  EXPECT_TRUE(unread_.empty());
}

TEST_F(RdbFile, CompletesTheVersionAndTheNodesOfAStreamAfterTheyWereWritten) {
  Stream stream;
  writer_.key("stream", 0, Type::kStream2);
  writer_.begin_entries();
  for (uint64_t ms = 1; ms <= 300; ++ms) {
    stream.entries.push_back({{ms, 0}, {{"name", std::string(10'000, 'x')}}});
    writer_.entry(stream.entries.back(), 10'000);
    ASSERT_TRUE(writer_.spill());
  }
  writer_.end_entries();
  stream.last_id = {300, 0};
  stream.entries_added = 300;
  writer_.value().totals({300, {300, 0}, {1, 0}, {}, 300, 0});
  writer_.key("hash", 0, hash_type(70));
  writer_.value().begin_fields(1, 70);
  writer_.value().field("name", "value", 77);
  finish();
  EXPECT_LT(longest_write_, 1'200'000U);
  EXPECT_TRUE(bytes_.starts_with("REDIS0012"));
  EXPECT_TRUE(decode_body(reader_.next().value().body) == Value(stream));
  EXPECT_TRUE(decode_body(reader_.next().value().body) == Value(Hash{{{"name", "value", 77}}}));
}

TEST_F(RdbFile, KeepsTheFirstErrorAndWritesNoMore) {
  full_ = true;
  writer_.library(std::string(1 << 20, 'x'));
  EXPECT_FALSE(writer_.spill());
  full_ = false;
  const Status finished = writer_.finish();
  ASSERT_FALSE(finished);
  EXPECT_EQ(finished.error().message, "full");
  EXPECT_EQ(writes_, 1U);
}

TEST_F(RdbFile, TellsBadContentsFromAFailedRead) {
  unread_ = "REDIS0010\xfe\x82";
  const Result<FileItem> item = reader_.next();
  ASSERT_FALSE(item);
  EXPECT_EQ(item.error().message, "invalid length");
  EXPECT_TRUE(reader_.malformed());

  FileReader lost([](size_t) -> Result<std::string_view> { return fail("lost"); });
  EXPECT_FALSE(lost.next());
  EXPECT_FALSE(lost.malformed());
}

}  // namespace
}  // namespace kvorum::rdb
