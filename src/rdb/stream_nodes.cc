#include "rdb/stream_nodes.h"

#include <algorithm>
#include <charconv>
#include <span>

#include "rdb/listpack.h"

namespace kvorum::rdb {
namespace {

// Redis' default limits.
constexpr size_t kNodeEntriesMax = 100;
constexpr size_t kNodeEntryBytesMax = 4096;

enum EntryFlag : uint8_t { kDeleted = 1, kSameNames = 2 };

// Reads the elements of one node. After an error it returns empty strings and zeros.
class NodeReader {
 public:
  explicit NodeReader(Reader& reader) : reader_(reader) {
    const std::string id = reader.string();
    Reader id_reader(id, 0);
    id_ = read_raw_id(id_reader);
    reader.expect(id_reader.done());
    elements_ = read_listpack(reader);
  }

  void read(std::vector<StreamEntry>& entries) {
    const uint64_t live = number();
    const uint64_t deleted = number();
    const uint64_t name_count = count();
    for (uint64_t i = 0; i < name_count; ++i) names_.push_back(next());
    reader_.expect(number() == 0);
    const size_t before = entries.size();
    uint64_t all = 0;
    for (; reader_.ok() && at_ < elements_.size(); ++all) read_entry(entries);
    reader_.expect(entries.size() - before == live && all - live == deleted);
  }

 private:
  std::string next() {
    if (at_ < elements_.size()) return std::move(elements_[at_++]);
    reader_.fail();
    return {};
  }
  // Negative numbers wrap around, as intended for the differences of ids.
  uint64_t number() {
    const std::string text = next();
    int64_t number = 0;
    const char* const end = text.data() + text.size();
    const auto [parsed, error] = std::from_chars(text.data(), end, number);
    reader_.expect(error == std::errc() && parsed == end);
    return static_cast<uint64_t>(number);
  }
  // The number of elements that follow, or of pairs of them.
  uint64_t count() {
    const uint64_t count = number();
    if (count <= elements_.size() - at_) return count;
    reader_.fail();
    return 0;
  }

  void read_entry(std::vector<StreamEntry>& entries) {
    const size_t begin = at_;
    const uint64_t flags = number();
    StreamEntry entry;
    entry.id.ms = id_.ms + number();
    entry.id.seq = id_.seq + number();
    const bool same_names = (flags & kSameNames) != 0;
    const uint64_t fields = same_names ? names_.size() : count();
    for (uint64_t i = 0; i < fields && reader_.ok(); ++i) {
      std::string name = same_names ? names_[i] : next();
      if (!reader_.claim(2 * kElementBytes + name.size())) return;
      entry.fields.emplace_back(std::move(name), next());
    }
    const size_t size = at_ - begin;
    reader_.expect(number() == size && fields > 0 && reader_.claim(kElementBytes));
    if ((flags & kDeleted) != 0) return;
    reader_.expect((entries.empty() ? StreamId() : entries.back().id) < entry.id);
    entries.push_back(std::move(entry));
  }

  Reader& reader_;
  StreamId id_;
  std::vector<std::string> elements_;
  size_t at_ = 0;
  std::vector<std::string> names_;
};

bool same_names(const StreamEntry& a, const StreamEntry& b) {
  const auto same = [](const auto& one, const auto& other) { return one.first == other.first; };
  return std::ranges::equal(a.fields, b.fields, same);
}

void add_entry(const StreamEntry& entry, const StreamEntry& first, ListpackWriter& node) {
  const bool same = same_names(entry, first);
  const auto fields = static_cast<int64_t>(entry.fields.size());
  node.add(same ? kSameNames : 0);
  node.add(static_cast<int64_t>(entry.id.ms - first.id.ms));
  node.add(static_cast<int64_t>(entry.id.seq - first.id.seq));
  if (!same) node.add(fields);
  for (const auto& [name, value] : entry.fields) {
    if (!same) node.add(name);
    node.add(value);
  }
  node.add(same ? 3 + fields : 4 + 2 * fields);
}

void write_node(std::span<const StreamEntry> entries, std::string& out) {
  const StreamEntry& first = entries.front();
  std::string id;
  append_id(first.id, id);
  write_string(id, out);
  ListpackWriter node;
  node.add(static_cast<int64_t>(entries.size()));
  node.add(0);
  node.add(static_cast<int64_t>(first.fields.size()));
  for (const auto& [name, value] : first.fields) node.add(name);
  node.add(0);
  for (const StreamEntry& entry : entries) add_entry(entry, first, node);
  node.finish(out);
}

size_t bytes_of(const StreamEntry& entry) {
  size_t bytes = 0;
  for (const auto& [name, value] : entry.fields) bytes += name.size() + value.size();
  return bytes;
}

// How many entries the next node contains.
size_t node_entries(std::span<const StreamEntry> entries) {
  size_t count = 0;
  size_t bytes = 0;
  while (count < entries.size() && count < kNodeEntriesMax) {
    bytes += bytes_of(entries[count]);
    if (count > 0 && bytes > kNodeEntryBytesMax) break;
    ++count;
  }
  return count;
}

}  // namespace

void append_id(StreamId id, std::string& out) {
  ByteWriter writer(out);
  writer.u64_be(id.ms);
  writer.u64_be(id.seq);
}

StreamId read_raw_id(Reader& reader) {
  StreamId id;
  id.ms = reader.u64_be();
  id.seq = reader.u64_be();
  return id;
}

StreamNodes read_stream_nodes(Reader& reader) {
  StreamNodes nodes;
  const uint64_t count = reader.count();
  for (uint64_t i = 0; i < count && reader.ok(); ++i) {
    const size_t before = nodes.entries.size();
    NodeReader(reader).read(nodes.entries);
    if (nodes.count == 0 && !nodes.entries.empty()) nodes.first = nodes.entries.front().id;
    nodes.count += nodes.entries.size() - before;
    if (!reader.is_part_full() || nodes.entries.size() < 2) continue;
    // The last entry stays, because the next one is compared with it.
    Stream part;
    part.entries.swap(nodes.entries);
    nodes.entries.push_back(std::move(part.entries.back()));
    part.entries.pop_back();
    reader.pass_on(std::move(part));
  }
  return nodes;
}

uint64_t write_stream_nodes(std::span<const StreamEntry> entries, std::string& out) {
  uint64_t count = 0;
  for (; !entries.empty(); ++count) {
    const size_t size = node_entries(entries);
    write_node(entries.first(size), out);
    entries = entries.subspan(size);
  }
  return count;
}

}  // namespace kvorum::rdb
