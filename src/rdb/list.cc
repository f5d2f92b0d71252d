// Lists.
//
//   kList           = count:length string*
//   kListZiplist    = ziplist
//   kListOfZiplists = count:length ziplist*
//   kListOfNodes    = count:length (1:length string | 2:length listpack)*       an element, or many
#include <iterator>
#include <utility>

#include "rdb/listpack.h"
#include "rdb/types.h"
#include "rdb/ziplist.h"

namespace kvorum::rdb {
namespace {

enum NodeKind : uint8_t { kPlain = 1, kPacked = 2 };

// As in Redis: a node with several elements has at most this size.
constexpr size_t kNodeBytesMax = 8192;
// The size of a listpack has 32 bits.
constexpr size_t kPackedElementBytesMax = size_t{1} << 30;

void append_elements(std::vector<std::string>&& from, List& list) {
  list.elements.insert(list.elements.end(), std::make_move_iterator(from.begin()),
                       std::make_move_iterator(from.end()));
}

std::vector<std::string> read_list_node(Type type, Reader& reader) {
  if (type == Type::kListOfZiplists) return read_ziplist(reader);
  const uint64_t kind = reader.length();
  if (kind == kPacked) return read_listpack(reader);
  std::vector<std::string> plain;
  reader.expect(kind == kPlain);
  if (reader.ok()) plain.push_back(reader.string());
  return plain;
}

}  // namespace

List read_list(Type type, Reader& reader) {
  if (type == Type::kListZiplist) return {read_ziplist(reader)};
  List list;
  const uint64_t count = reader.count();
  // Nodes may be empty, but no part may be, not even the last one. So a part ends before an
  // element.
  const auto end_full_part = [&] {
    if (reader.is_part_full() && !list.elements.empty()) reader.pass_on(std::exchange(list, {}));
  };
  for (uint64_t i = 0; i < count && reader.ok(); ++i) {
    if (type == Type::kList) {
      end_full_part();
      list.elements.push_back(reader.string());
    } else if (std::vector<std::string> node = read_list_node(type, reader); !node.empty()) {
      end_full_part();
      append_elements(std::move(node), list);
    }
  }
  return list;
}

void write(const List& list, std::string& out) {
  write_type(Type::kListOfNodes, out);
  const size_t nodes_at = out.size();
  uint64_t count = 0;
  ListpackWriter node;
  const auto finish_node = [&] {
    if (node.count() == 0) return;
    write_length(kPacked, out);
    node.finish(out);
    ++count;
  };
  for (const std::string& element : list.elements) {
    if (node.bytes() + element.size() > kNodeBytesMax) finish_node();
    if (element.size() <= kPackedElementBytesMax) {
      node.add(element);
      continue;
    }
    write_length(kPlain, out);
    write_string(element, out);
    ++count;
  }
  finish_node();
  std::string length;
  write_length(count, length);
  out.insert(nodes_at, length);
}

}  // namespace kvorum::rdb
