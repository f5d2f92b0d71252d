#include "replica/backup_stream.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace kvorum::replica {
namespace {

std::string backup_stream_of(std::vector<storage::CopiedFile> files,
                             const std::vector<std::string>& parts) {
  Backup backup;
  backup.cluster = "c0ffee";
  backup.files = std::move(files);
  std::string stream;
  BackupStreamWriter writer([&stream](std::string_view bytes) {
    stream += bytes;
    return ok();
  });
  EXPECT_TRUE(writer.begin(backup));
  for (const std::string& part : parts) EXPECT_TRUE(writer.append(part));
  EXPECT_TRUE(writer.finish());
  return stream;
}

std::string small_backup_stream() {
  return backup_stream_of({{"a", 6}, {"empty", 0}, {"b", 3}}, {"one", "two", "end"});
}

// The files' names and contents, or the refusal.
std::string unpacked(std::string_view stream) {
  const auto source = [&stream](std::span<char> into) {
    const size_t count = stream.copy(into.data(), into.size());
    stream.remove_prefix(count);
    return count;
  };
  BackupStreamReader reader(source, "REFUSED");
  const Result<Backup> backup = reader.begin();
  if (!backup) return backup.error().message;
  std::string content;
  for (const storage::CopiedFile& file : backup->files) {
    content += "/" + file.name + "=";
    const Status read = reader.read_file(file, [&content](std::string_view bytes) {
      content += bytes;
      return ok();
    });
    if (!read) return read.error().message;
  }
  const Status whole = reader.finish();
  return whole ? content : whole.error().message;
}

TEST(BackupStream, CarriesFilesOfAnySize) {
  EXPECT_EQ(unpacked(small_backup_stream()), "/a=onetwo/empty=/b=end");
  for (const size_t bytes : {kBackupFrameBytesMax, 2 * kBackupFrameBytesMax + 1}) {
    const std::string content(bytes, 'x');
    EXPECT_EQ(unpacked(backup_stream_of({{"a", bytes}}, {content})), "/a=" + content);
  }
}

TEST(BackupStream, RefusesEveryCutAndEveryFlippedBit) {
  const std::string whole = small_backup_stream();
  for (size_t at = 0; at < whole.size(); ++at) {
    EXPECT_THAT(unpacked(whole.substr(0, at)), ::testing::HasSubstr("cut off")) << at;
    for (int bit = 0; bit < 8; ++bit) {
      std::string changed = whole;
      changed[at] = static_cast<char>(changed[at] ^ (1 << bit));
      EXPECT_THAT(unpacked(changed), ::testing::HasSubstr("REFUSED")) << at;
    }
  }
}

TEST(BackupStream, RefusesExchangedFramesAndDataAfterItsEnd) {
  std::string stream = small_backup_stream();
  EXPECT_THAT(unpacked(stream + stream), ::testing::HasSubstr("other data follow"));
  const size_t first = stream.find("one") - 8;
  stream.replace(first, 22, stream.substr(first + 11, 11) + stream.substr(first, 11));
  EXPECT_THAT(unpacked(stream), ::testing::HasSubstr("checksum"));
}

TEST(BackupStream, RefusesManifestsBeyondItsLimits) {
  using Files = std::vector<storage::CopiedFile>;
  Files many(kBackupStreamFilesMax + 1);
  for (size_t i = 0; i < many.size(); ++i) many[i].name = std::to_string(i);
  for (const Files& files :
       {many, Files(), Files{{"../a", 0}}, Files{{"a", 0}, {"a", 0}},
        Files{{std::string(256, 'a'), 0}}, Files{{"a", kBackupStreamFileBytesMax + 1}}}) {
    EXPECT_THAT(unpacked(backup_stream_of(files, {})), ::testing::HasSubstr("manifest"));
  }
}

}  // namespace
}  // namespace kvorum::replica
