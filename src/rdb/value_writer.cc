#include "rdb/value_writer.h"

#include <bit>

#include "rdb/stream_nodes.h"
#include "rdb/types.h"

namespace kvorum::rdb {
namespace {

void write_id(StreamId id, std::string& out) {
  write_length(id.ms, out);
  write_length(id.seq, out);
}

}  // namespace

void ValueWriter::count(uint64_t count) {
  write_length(count, out_);
}

void ValueWriter::element(std::string_view element) {
  write_string(element, out_);
}

void ValueWriter::scored(std::string_view member, double score) {
  write_string(member, out_);
  ByteWriter(out_).u64_le(std::bit_cast<uint64_t>(score));
}

void ValueWriter::begin_fields(uint64_t count, uint64_t earliest) {
  earliest_ = earliest;
  if (hash_type(earliest, dialect_) == Type::kExpiringHash) ByteWriter(out_).u64_le(earliest);
  write_length(count, out_);
}

void ValueWriter::field(std::string_view name, std::string_view value, uint64_t deadline) {
  const Type type = hash_type(earliest_, dialect_);
  if (type == Type::kExpiringHash) write_length(deadline == 0 ? 0 : deadline - earliest_ + 1, out_);
  write_string(name, out_);
  write_string(value, out_);
  if (type == Type::kValkeyExpiringHash) {
    ByteWriter(out_).u64_le(deadline == 0 ? kValkeyNoDeadline : deadline);
  }
}

void ValueWriter::totals(const StreamTotals& totals) {
  write_length(totals.entries, out_);
  write_id(totals.last_id, out_);
  write_id(totals.first_id, out_);
  write_id(totals.max_deleted_id, out_);
  write_length(totals.entries_added, out_);
  write_length(totals.groups, out_);
}

void ValueWriter::group(std::string_view name, StreamId last_delivered,
                        std::optional<uint64_t> entries_read) {
  write_string(name, out_);
  write_id(last_delivered, out_);
  write_length(entries_read.value_or(kUnknownEntriesRead), out_);
}

void ValueWriter::pending(const Pending& entry) {
  append_id(entry.id, out_);
  ByteWriter(out_).u64_le(static_cast<uint64_t>(entry.delivered_ms));
  write_length(entry.deliveries, out_);
}

void ValueWriter::consumer(std::string_view name, int64_t seen_ms) {
  write_string(name, out_);
  ByteWriter(out_).u64_le(static_cast<uint64_t>(seen_ms));
}

void ValueWriter::pending_id(StreamId id) {
  append_id(id, out_);
}

}  // namespace kvorum::rdb
