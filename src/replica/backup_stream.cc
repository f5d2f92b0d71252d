#include "replica/backup_stream.h"

#include <algorithm>
#include <set>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/file_text.h"

namespace kvorum::replica {
namespace {

constexpr std::string_view kStreamSignature = "kvorum backup stream 1\n";
constexpr size_t kStreamLengthBytes = 4;
constexpr size_t kStreamHeaderBytes = 8;

constexpr std::string_view kDecryptFirst = "it is encrypted. Pipe it through 'age --decrypt'";
constexpr std::string_view kExpandFirst = "it is compressed. Decompress it first";
constexpr std::string_view kCopyAsBinary = "it was converted as text. Copy it as binary data";
constexpr std::pair<std::string_view, std::string_view> kOtherStreams[] = {
    {"kvorum backup stream 1\r", kCopyAsBinary},
    {kByteOrderMark, kCopyAsBinary},
    {"kvorum backup stream ", "it has another format. Use the version that took the backup"},
    {"age-encryption.org/", kDecryptFirst},
    {"-----BEGIN AGE", kDecryptFirst},
    {"RCLONE", "it is encrypted. Read it through rclone's crypt remote"},
    {"\x1f\x8b", kExpandFirst},
    {"(\xb5/\xfd", kExpandFirst},
    {"REDIS", "it is an RDB file. Load it with 'kvorum import'"},
};

std::string_view advice_for_other_stream(std::string_view start) {
  for (const auto& [prefix, advice] : kOtherStreams) {
    if (start.starts_with(prefix)) return advice;
  }
  if (is_utf16(start)) return kCopyAsBinary;
  return "give what 'kvorum backup --stdout' has written, or a backup's folder";
}

bool is_within_stream_limits(const Backup& backup) {
  std::set<std::string_view> names;
  const auto is_usable = [&names](const storage::CopiedFile& file) {
    return is_safe_file_name(file.name) && file.bytes <= kBackupStreamFileBytesMax &&
           names.insert(file.name).second;
  };
  return is_safe_file_name(backup.cluster) && !backup.files.empty() &&
         backup.files.size() <= kBackupStreamFilesMax &&
         std::ranges::all_of(backup.files, is_usable);
}

}  // namespace

Status BackupStreamWriter::begin(const Backup& backup) {
  return sink_(kStreamSignature).and_then([&] { return write_frame(manifest_of(backup)); });
}

Status BackupStreamWriter::append(std::string_view bytes) {
  for (size_t at = 0; at < bytes.size(); at += kBackupFrameBytesMax) {
    if (Status sent = write_frame(bytes.substr(at, kBackupFrameBytesMax)); !sent) return sent;
  }
  return ok();
}

Status BackupStreamWriter::write_frame(std::string_view payload) {
  std::string header;
  ByteWriter fields(header);
  fields.u32_le(static_cast<uint32_t>(payload.size()));
  checksum_ = crc32c(payload, crc32c(header, checksum_));
  fields.u32_le(checksum_);
  return sink_(header).and_then([&] { return sink_(payload); });
}

Result<Backup> BackupStreamReader::begin() {
  if (Status ours = read_signature(); !ours) return tl::unexpected(ours.error());
  const Result<std::string_view> manifest = read_frame(1, kBackupFrameBytesMax);
  if (!manifest) return tl::unexpected(manifest.error());
  Result<Backup> backup = parse_manifest(*manifest, "the manifest in " + name_);
  damaged_ = !backup;
  if (backup && !is_within_stream_limits(*backup)) return damaged("its manifest is invalid");
  return backup;
}

Status BackupStreamReader::read_file(const storage::CopiedFile& file, const ByteSink& sink) {
  for (uint64_t left = file.bytes; left > 0;) {
    const auto part = read_frame(1, std::min<uint64_t>(left, kBackupFrameBytesMax));
    if (!part) return tl::unexpected(part.error());
    if (Status taken = sink(*part); !taken) return taken;
    left -= part->size();
  }
  return ok();
}

Status BackupStreamReader::finish() {
  if (const auto end = read_frame(0, 0); !end) return tl::unexpected(end.error());
  const Result<std::string_view> more = read_up_to(1);
  if (!more) return tl::unexpected(more.error());
  return more->empty() ? ok() : damaged("other data follow the backup");
}

Result<std::string_view> BackupStreamReader::read_up_to(size_t bytes) {
  buffer_.resize(std::max(buffer_.size(), bytes));
  const Result<size_t> count = source_({buffer_.data(), bytes});
  if (!count) return fail("can't read {}: {}", name_, count.error().message);
  offset_ += *count;
  return std::string_view(buffer_).substr(0, *count);
}

Result<std::string_view> BackupStreamReader::read_frame(uint64_t bytes_min, uint64_t bytes_max) {
  Result<std::string_view> header = read_up_to(kStreamHeaderBytes);
  if (!header) return header;
  ByteReader fields(*header);
  const uint32_t length = fields.u32_le();
  const uint32_t expected = fields.u32_le();
  if (!fields.ok()) return cut_off();
  if (length < bytes_min || length > bytes_max) return damaged("a length is wrong");
  checksum_ = crc32c(header->substr(0, kStreamLengthBytes), checksum_);
  Result<std::string_view> payload = read_up_to(length);
  if (!payload) return payload;
  if (payload->size() < length) return cut_off();
  checksum_ = crc32c(*payload, checksum_);
  if (checksum_ != expected) return damaged("a checksum differs");
  return payload;
}

Status BackupStreamReader::read_signature() {
  const Result<std::string_view> start = read_up_to(kStreamSignature.size());
  if (!start) return tl::unexpected(start.error());
  if (*start == kStreamSignature) return ok();
  if (kStreamSignature.starts_with(*start)) return cut_off();
  return fail("{} can't be read as a backup: {}", name_, advice_for_other_stream(*start));
}

tl::unexpected<Error> BackupStreamReader::cut_off() {
  damaged_ = true;
  return fail(
      "{} is cut off after {} bytes: the backup or its transfer has failed. Fetch it again, or use "
      "another backup",
      name_, offset_);
}

tl::unexpected<Error> BackupStreamReader::damaged(std::string_view what) {
  damaged_ = true;
  return fail("{} is damaged within its first {} bytes: {}. Fetch it again, or use another backup",
              name_, offset_, what);
}

}  // namespace kvorum::replica
