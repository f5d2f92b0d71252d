// Parses the input as a backup stream. Mutations rarely pass a checksum, so the input is also split
// at each '|' into a manifest and payloads, which get right checksums. An accepted stream must keep
// the limits, must be written back with the same content, and must be refused after any cut or
// flip.
#include <algorithm>
#include <optional>

#include "base/bytes.h"
#include "base/check.h"
#include "base/checked_lines.h"
#include "base/crc32c.h"
#include "replica/backup_stream.h"

namespace kvorum::replica {
namespace {

std::string framed(std::string_view input) {
  std::string stream = "kvorum backup stream 1\n";
  ByteWriter writer(stream);
  uint32_t checksum = 0;
  for (size_t begin = 0; begin <= input.size();) {
    const size_t end = std::min(input.find('|', begin), input.size());
    std::string payload(input.substr(begin, end - begin));
    if (begin == 0) payload = with_checksum(payload);
    writer.u32_le(static_cast<uint32_t>(payload.size()));
    checksum = crc32c(payload, crc32c(stream.substr(stream.size() - 4), checksum));
    writer.u32_le(checksum);
    writer.raw(payload);
    begin = end + 1;
  }
  return stream;
}

// Nothing if the stream is refused.
std::optional<std::string> rewritten(std::string_view stream) {
  const auto source = [&stream](std::span<char> into) {
    CHECK(into.size() <= kBackupFrameBytesMax);
    const size_t count = stream.copy(into.data(), into.size());
    stream.remove_prefix(count);
    return count;
  };
  BackupStreamReader reader(source, "the input");
  const Result<Backup> backup = reader.begin();
  if (!backup) return std::nullopt;
  std::string output;
  BackupStreamWriter writer([&output](std::string_view bytes) {
    output += bytes;
    return ok();
  });
  CHECK(backup->files.size() <= kBackupStreamFilesMax && writer.begin(*backup));
  for (const storage::CopiedFile& file : backup->files) {
    CHECK(file.name.find('/') == std::string::npos && !file.name.starts_with('.'));
    uint64_t bytes = 0;
    const Status read = reader.read_file(file, [&](std::string_view part) {
      bytes += part.size();
      return writer.append(part);
    });
    CHECK(read ? bytes == file.bytes : bytes < file.bytes);
    if (!read) return std::nullopt;
  }
  if (!reader.finish()) return std::nullopt;
  CHECK(stream.empty() && writer.finish());
  return output;
}

void run(std::string stream) {
  constexpr size_t kPlacesMax = 512;
  const std::optional<std::string> output = rewritten(stream);
  if (!output) return;
  CHECK(rewritten(*output) == output);
  for (size_t at = 0; at < stream.size(); at += 1 + stream.size() / kPlacesMax) {
    CHECK(!rewritten(std::string_view(stream).substr(0, at)));
    stream[at] ^= 1;
    CHECK(!rewritten(stream));
    stream[at] ^= 1;
  }
}

}  // namespace
}  // namespace kvorum::replica

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string input(data, data + size);
  kvorum::replica::run(input);
  kvorum::replica::run(kvorum::replica::framed(input));
  return 0;
}
