#include "state/collection/stream_blocks.h"

#include <algorithm>

#include "rdb/listpack.h"
#include "state/collection/due_work.h"
#include "state/collection/stream.h"

namespace kvorum::command {
namespace {

constexpr char kClosedBlocks = 'b';
// Redis' defaults of stream-node-max-entries and stream-node-max-bytes.
constexpr uint64_t kNodeEntriesMax = 100;
constexpr uint64_t kNodeBytesMax = 4096;

StreamBlocks::Block read_stream_block(ByteReader& reader) {
  return {read_stream_id(reader), read_stream_id(reader), reader.varint(), reader.varint(),
          reader.u32_be()};
}

void write_stream_block(ByteWriter& writer, const StreamBlocks::Block& block) {
  write_stream_id(writer, block.first);
  write_stream_id(writer, block.last);
  writer.varint(block.added);
  writer.varint(block.bytes);
  writer.u32_be(block.names);
}

uint64_t node_bytes(uint64_t number) {
  return rdb::listpack_bytes(static_cast<int64_t>(number));
}

// What the fields of an entry take in a node; see rdb/stream.cc.
struct NodeEntry {
  uint64_t plain_bytes = 0;
  uint64_t name_bytes = 0;  // with their number
  uint64_t value_bytes = 0;
  uint32_t names = 0;
};

NodeEntry node_entry(std::span<const std::string_view> fields) {
  constexpr uint32_t kFnvPrime = 16777619;
  NodeEntry entry{.name_bytes = node_bytes(fields.size() / 2)};
  for (size_t i = 0; i + 1 < fields.size(); i += 2) {
    entry.plain_bytes += fields[i].size() + fields[i + 1].size();
    entry.name_bytes += rdb::listpack_bytes(fields[i]);
    entry.value_bytes += rdb::listpack_bytes(fields[i + 1]);
    if (entry.plain_bytes >= kNodeBytesMax) break;  // it fills a block in any case
    for (const char c : fields[i])
      entry.names = (entry.names ^ static_cast<uint8_t>(c)) * kFnvPrime;
    entry.names = ~entry.names * kFnvPrime;
  }
  return entry;
}

}  // namespace

StreamBlocks::State StreamBlocks::State::read(ByteReader& reader) {
  return {read_stream_block(reader), reader.varint(), read_stream_id(reader), reader.varint()};
}

void StreamBlocks::State::write(ByteWriter& writer) const {
  write_stream_block(writer, open);
  writer.varint(open_entries);
  write_stream_id(writer, oldest_end);
  writer.varint(oldest_entries);
}

Joined StreamBlocks::row(StreamId last) const {
  return Joined(NumberBytes::u32_be(stream_.head().era), row_of(last));
}

// The first closed block that does not end before `id`.
std::optional<StreamBlocks::Block> StreamBlocks::closed_from(StreamId id) {
  std::optional<Block> found;
  stream_.body().for_each(kClosedBlocks, row(id), [&](std::string_view, std::string_view value) {
    ByteReader reader(value);
    found = read_stream_block(reader);
    return false;
  });
  return found;
}

// The last closed block that ends before `id`.
std::optional<StreamBlocks::Block> StreamBlocks::closed_before(StreamId id) {
  if (!state_.has_closed() || id <= state_.oldest_end) return std::nullopt;
  std::optional<Block> found;
  const Joined end = row(id);
  stream_.body().for_each_back(kClosedBlocks, end, [&](std::string_view, std::string_view value) {
    ByteReader reader(value);
    found = read_stream_block(reader);
    return false;
  });
  return found;
}

uint64_t StreamBlocks::entries_in(StreamId first, StreamId last, uint64_t most) {
  uint64_t entries = 0;
  stream_.for_each(first, last, [&](StreamId, std::string_view) { return ++entries < most; });
  return entries;
}

void StreamBlocks::close(const Block& block) {
  std::string value;
  ByteWriter writer(value);
  write_stream_block(writer, block);
  stream_.body().put(kClosedBlocks, row(block.last), value);
  if (state_.has_closed() && state_.oldest_end < block.last) return;
  state_.oldest_end = block.last;
  state_.oldest_entries = 0;
}

void StreamBlocks::erase(const Block& block) {
  stream_.body().erase(kClosedBlocks, row(block.last));
  if (block.last != state_.oldest_end) return;
  state_.oldest_end = closed_from(block.last).value_or(Block()).last;
  state_.oldest_entries = 0;
}

// The open block was emptied. The block before it may have room for a shorter entry.
void StreamBlocks::reopen() {
  const std::optional<Block> block = closed_before(kStreamIdMax);
  if (!block || block->added >= kNodeEntriesMax) return;
  erase(*block);
  state_.open = *block;
  state_.open_entries = entries_in(block->first, block->last, kNodeEntriesMax);
}

void StreamBlocks::add(StreamId id, std::span<const std::string_view> fields) {
  if (state_.empty() && stream_.length() > 0) {
    close({.last = stream_.top(), .added = kNodeEntriesMax});  // entries of an earlier level
  }
  const NodeEntry entry = node_entry(fields);
  Block& open = state_.open;
  const bool full =
      open.added >= kNodeEntriesMax || open.bytes + entry.plain_bytes >= kNodeBytesMax;
  if (full || state_.open_entries == 0) {
    if (state_.open_entries > 0) close(open);
    // A node begins with two counts, the names and a zero.
    const uint64_t bytes = rdb::kListpackFrameBytes + 3 * node_bytes(0) + entry.name_bytes;
    open = {.first = id, .bytes = bytes, .names = entry.names};
    state_.open_entries = 0;
  }
  // An entry has flags, its id, its fields, and the number of all these.
  open.bytes += node_bytes(0) + node_bytes(id.ms - open.first.ms) +
                node_bytes(id.seq - open.first.seq) + entry.value_bytes;
  open.bytes += entry.names == open.names ? node_bytes(fields.size() / 2 + 3)
                                          : entry.name_bytes + node_bytes(fields.size() + 4);
  open.last = id;
  ++open.added;
  ++state_.open_entries;
}

void StreamBlocks::removed(StreamId id) {
  if (state_.empty()) return;
  if (stream_.length() == 0 || id < stream_.head().first) return removed_oldest(false);
  if (state_.open_entries > 0 && id >= state_.open.first) {
    if (--state_.open_entries == 0) reopen();
    return;
  }
  if (id <= state_.oldest_end) {
    state_.oldest_entries = 0;
    return;
  }
  const std::optional<Block> block = closed_from(id);
  if (!block || entries_in(block->first, block->last, 1) > 0) return;
  erase(*block);
  if (state_.open_entries == 0) reopen();
}

void StreamBlocks::removed_oldest(bool many) {
  state_.open_entries = std::min(state_.open_entries, stream_.length());
  state_.oldest_entries = 0;
  const StreamId first = stream_.length() == 0 ? kStreamIdMax : stream_.head().first;
  if (!state_.has_closed() || first <= state_.oldest_end) return;
  Body& body = stream_.body();
  if (many) {
    abandon_rows(body.keys(), body.row(kClosedBlocks, row(state_.oldest_end)),
                 body.row(kClosedBlocks, row(first)));
  }
  const Joined start = row(many ? first : state_.oldest_end);
  state_.oldest_end = {};
  body.for_each(kClosedBlocks, start, [&](std::string_view key, std::string_view) {
    const StreamId last = stream_id_in(key.substr(sizeof(uint32_t)));
    if (last >= first) {
      state_.oldest_end = last;
      return false;
    }
    body.erase(kClosedBlocks, row(last));
    return true;
  });
}

uint64_t StreamBlocks::whole(uint64_t entries, std::optional<StreamId> id_min) {
  uint64_t in_blocks = 0;
  if (state_.has_closed()) {
    uint64_t& oldest = state_.oldest_entries;
    if (oldest == 0) oldest = entries_in({}, state_.oldest_end, kNodeEntriesMax);
    if (entries < oldest) return 0;
    const StreamId end = id_min.value_or(kStreamIdMax);
    if (entries == oldest && state_.oldest_end < end) return entries;
    const auto block = closed_before(std::min(end, stream_.id_after(entries).value_or(StreamId())));
    if (block) in_blocks = std::min(entries, stream_.count_between({}, *block->last.next()));
  }
  return entries - (entries - in_blocks) % kNodeEntriesMax;
}

}  // namespace kvorum::command
