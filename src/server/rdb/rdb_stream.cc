#include "server/rdb/rdb_stream.h"

#include <utility>
#include <vector>

#include "rdb/stream_nodes.h"
#include "state/collection/packed.h"
#include "state/collection/stream_group.h"

namespace kvorum::server {
namespace {

class RdbStreamWriter {
 public:
  explicit RdbStreamWriter(Spool& spool) : spool_(spool), out_(spool.buffer()) {}

  void add(command::Stream& stream) {
    add_entries(stream);
    const command::Stream::Head& head = stream.head();
    add_length(head.length);
    for (const Id id : {head.last, head.first, head.max_deleted}) add_id(id);
    add_length(head.added);
    add_length(head.groups);
    command::StreamGroup::for_each(stream, [&](std::string_view name, command::StreamGroup& group) {
      if (spool_.spill()) add_group(name, group);
    });
  }

 private:
  using Id = command::StreamId;
  static constexpr size_t kBatchBytes = 64 << 10;

  // The one form of a length that has the same size for all numbers.
  static std::string wide_length(uint64_t length) {
    std::string bytes = "\x81";
    ByteWriter(bytes).u64_be(length);
    return bytes;
  }

  void add_length(uint64_t length) { rdb::write_length(length, out_); }
  void add_id(Id id) {
    add_length(id.ms);
    add_length(id.seq);
  }
  void add_raw_id(Id id) { rdb::append_id({id.ms, id.seq}, out_); }

  // The number of nodes comes first, but is known last.
  void add_entries(command::Stream& stream) {
    const uint64_t count_at = spool_.size();
    out_.append(wide_length(0));
    stream.for_each({}, command::kStreamIdMax, [&](Id id, std::string_view fields) {
      collect(id, fields);
      if (batch_bytes_ >= kBatchBytes) add_batch();
      return spool_.spill();
    });
    add_batch();
    spool_.overwrite(count_at, wide_length(nodes_));
  }

  void collect(Id id, std::string_view fields) {
    batch_.push_back({{id.ms, id.seq}, {}});
    batch_bytes_ += fields.size();
    ByteReader row(fields);
    row.varint();  // the number of words
    for (command::PackedReader words(row.rest()); !words.done();) {
      std::string name(words.next());
      batch_.back().fields.emplace_back(std::move(name), words.next());
    }
  }

  // Appends the nodes without the number in front of them.
  void add_batch() {
    std::string encoded;
    rdb::write_stream_nodes(batch_, encoded);
    const uint64_t count = rdb::Reader(encoded, 0).length();
    std::string prefix;
    rdb::write_length(count, prefix);
    out_.append(encoded, prefix.size());
    nodes_ += count;
    batch_.clear();
    batch_bytes_ = 0;
  }

  void add_group(std::string_view name, command::StreamGroup& group) {
    rdb::write_string(name, out_);
    add_id(group.last());
    add_length(static_cast<uint64_t>(group.read().value_or(-1)));
    add_length(group.pending());
    group.for_each_pending({}, [&](Id id, const command::PendingEntry& entry) {
      add_raw_id(id);
      ByteWriter(out_).u64_le(entry.delivered);
      add_length(entry.deliveries);
      return spool_.spill();
    });
    add_length(group.consumers());
    group.for_each_consumer([&](uint32_t number, const command::StreamConsumer& consumer) {
      if (!spool_.spill()) return;
      rdb::write_string(consumer.name, out_);
      ByteWriter(out_).u64_le(consumer.seen);
      add_length(consumer.pending);
      group.for_each_pending_of(number, {}, [&](Id id, const command::PendingEntry&) {
        add_raw_id(id);
        return spool_.spill();
      });
    });
  }

  Spool& spool_;
  std::string& out_;
  std::vector<rdb::StreamEntry> batch_;
  size_t batch_bytes_ = 0;
  uint64_t nodes_ = 0;
};

}  // namespace

void write_rdb_stream(command::Keyspace& keys, std::string_view stored, Spool& spool) {
  command::Stream stream(keys, stored);
  RdbStreamWriter(spool).add(stream);
}

}  // namespace kvorum::server
