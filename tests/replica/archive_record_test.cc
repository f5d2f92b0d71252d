#include "replica/archive_record.h"

#include <gtest/gtest.h>

namespace kvorum::replica {
namespace {

constexpr ArchivedEntry kArchivedSample{
    {raft::Term(300), raft::Index(70'000)}, raft::EntryKind::kCommands, 1'700'000'000'123, "data"};

std::string sample_archive_record() {
  std::string bytes;
  append_archive_record(bytes, "cluster", kArchivedSample);
  return bytes;
}

bool is_archive_record(std::string_view bytes, std::string_view cluster = "cluster") {
  const size_t size = bytes.size();
  const bool taken = take_archive_record(bytes, cluster).has_value();
  EXPECT_EQ(taken, bytes.size() < size);
  return taken;
}

TEST(ArchiveRecord, IsReadAsItWasWritten) {
  const std::string bytes = sample_archive_record() + "rest";
  std::string_view rest = bytes;
  const ArchivedEntry entry = take_archive_record(rest, "cluster").value_or(ArchivedEntry{});
  EXPECT_EQ(entry.id, kArchivedSample.id);
  EXPECT_EQ(entry.kind, kArchivedSample.kind);
  EXPECT_EQ(entry.stamp, kArchivedSample.stamp);
  EXPECT_EQ(entry.data, "data");
  EXPECT_EQ(rest, "rest");
}

TEST(ArchiveRecord, IsRefusedWithAnyBitFlippedOrAnyEndCut) {
  const std::string record = sample_archive_record();
  for (size_t bit = 0; bit < 8 * record.size(); ++bit) {
    std::string bytes = record + record;
    bytes[bit / 8] = static_cast<char>(bytes[bit / 8] ^ (1 << bit % 8));
    EXPECT_FALSE(is_archive_record(bytes)) << bit;
    EXPECT_FALSE(is_archive_record(record.substr(0, bit / 8))) << bit;
  }
}

TEST(ArchiveRecord, IsRefusedForAnotherClusterAndAsZeros) {
  EXPECT_FALSE(is_archive_record(sample_archive_record(), "another"));
  EXPECT_FALSE(is_archive_record(std::string(64, '\0')));
  EXPECT_FALSE(is_archive_record(std::string(64, '\0'), ""));
}

}  // namespace
}  // namespace kvorum::replica
