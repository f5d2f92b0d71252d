#include "rdb/file_writer.h"

#include <utility>

#include "rdb/stream_nodes.h"

namespace kvorum::rdb {
namespace {

constexpr size_t kFileBufferBytes = 1 << 20;
constexpr size_t kUnpackedBytesMax = 64 << 10;

std::string file_header(uint8_t version) {
  if (version == kValkeyVersion) return fmt::format("{}{:03}", kValkeyFileMagic, version);
  return fmt::format("{}{:04}", kFileMagic, version);
}

}  // namespace

FileWriter::FileWriter(Write write, Dialect dialect)
    : write_(std::move(write)), buffer_(file_header(kWrittenVersion)), value_(buffer_, dialect) {}

void FileWriter::library(std::string_view source) {
  write_library(source, buffer_);
}

void FileWriter::database(uint32_t number) {
  ByteWriter(buffer_).u8(kSelectDatabase);
  write_length(number, buffer_);
}

void FileWriter::key(std::string_view name, uint64_t deadline, Type type) {
  ByteWriter writer(buffer_);
  if (deadline != 0) {
    writer.u8(kDeadlineMillis);
    writer.u64_le(deadline);
  }
  write_type(type, buffer_);
  write_string(name, buffer_);
  needs_newest_version_ |= type == Type::kExpiringHash || type == Type::kValkeyExpiringHash;
}

void FileWriter::begin_entries() {
  nodes_offset_ = written_ + buffer_.size();
  nodes_ = 0;
  write_wide_length(0, buffer_);
}

void FileWriter::entry(StreamEntry entry, size_t bytes) {
  unpacked_.push_back(std::move(entry));
  unpacked_bytes_ += bytes;
  if (unpacked_bytes_ >= kUnpackedBytesMax) pack_entries();
}

void FileWriter::end_entries() {
  pack_entries();
  std::string count;
  write_wide_length(nodes_, count);
  overwrite(nodes_offset_, count);
}

void FileWriter::pack_entries() {
  nodes_ += write_stream_nodes(unpacked_, buffer_);
  unpacked_.clear();
  unpacked_bytes_ = 0;
}

bool FileWriter::spill() {
  if (buffer_.size() >= kFileBufferBytes) flush();
  return status_.has_value();
}

Status FileWriter::finish() {
  ByteWriter(buffer_).u8(kEndOfFile);
  const uint8_t newest = value_.dialect() == Dialect::kValkey ? kValkeyVersion : kRedis7Version;
  if (needs_newest_version_) overwrite(0, file_header(newest));
  flush();
  return status_;
}

void FileWriter::overwrite(uint64_t offset, std::string_view bytes) {
  if (offset >= written_) {
    buffer_.replace(offset - written_, bytes.size(), bytes);
  } else if (status_) {
    status_ = write_(offset, bytes);
  }
}

void FileWriter::flush() {
  if (status_) status_ = write_(written_, buffer_);
  written_ += buffer_.size();
  buffer_.clear();
}

}  // namespace kvorum::rdb
