#include "replica/archive_record.h"

#include "base/bytes.h"
#include "base/crc32c.h"

namespace kvorum::replica {

void append_archive_record(std::string& out, std::string_view cluster, const ArchivedEntry& entry) {
  std::string fields;
  ByteWriter body(fields);
  body.varint(entry.id.term.value());
  body.varint(entry.id.index.value());
  body.u8(static_cast<uint8_t>(entry.kind));
  body.varint(entry.stamp);
  ByteWriter record(out);
  record.u32_le(static_cast<uint32_t>(fields.size() + entry.data.size()));
  record.u32_le(crc32c(entry.data, crc32c(fields, crc32c(cluster))));
  record.raw(fields);
  record.raw(entry.data);
}

std::optional<ArchivedEntry> take_archive_record(std::string_view& bytes,
                                                 std::string_view cluster) {
  ByteReader record(bytes);
  const uint32_t length = record.u32_le();
  const uint32_t checksum = record.u32_le();
  ByteReader body(record.raw(length));
  if (!record.ok() || crc32c(body.rest(), crc32c(cluster)) != checksum) return std::nullopt;
  ArchivedEntry entry;
  entry.id.term = raft::Term(body.varint());
  entry.id.index = raft::Index(body.varint());
  entry.kind = static_cast<raft::EntryKind>(body.u8());
  entry.stamp = body.varint();
  entry.data = body.rest();
  if (!body.ok() || entry.kind > raft::EntryKind::kConfiguration) return std::nullopt;
  bytes = record.rest();
  return entry;
}

bool is_cut_archive_record(std::string_view bytes) {
  ByteReader record(bytes);
  const uint32_t length = record.u32_le();
  record.u32_le();
  return !record.ok() || (length <= kArchiveRecordBytesMax && length > record.rest().size());
}

}  // namespace kvorum::replica
