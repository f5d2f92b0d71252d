// Committed entries as a node sends them to an archiver, and as the archive's files hold them. The
// node computes the checksum, so it also covers the way to the archive. Any thread.
//
//   record = length:u32 checksum:u32 body          little-endian; the length is that of the body
//   body   = term:varint index:varint kind:u8 stamp:varint data
//
// The checksum is the CRC-32C of the cluster's id and the body, so another cluster's are not valid.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/wal/wal_format.h"

namespace kvorum::replica {

using ArchivedEntry = storage::wal::EntryRecord;

// More than the record of the largest entry.
inline constexpr uint64_t kArchiveRecordBytesMax = uint64_t{1} << 30;

void append_archive_record(std::string& out, std::string_view cluster, const ArchivedEntry& entry);

// Removes the first record from `bytes`, into which the result points. Returns nothing, and removes
// nothing, if it is incomplete or damaged.
std::optional<ArchivedEntry> take_archive_record(std::string_view& bytes, std::string_view cluster);
// Whether `bytes` end before their first record does.
bool is_cut_archive_record(std::string_view bytes);

}  // namespace kvorum::replica
