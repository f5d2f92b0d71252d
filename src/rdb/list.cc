// Lists.
//
//   kList           = count:length string*
//   kListZiplist    = ziplist
//   kListOfZiplists = count:length ziplist*
//   kListOfNodes    = count:length (1:length string | 2:length listpack)*       an element, or many
#include <iterator>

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

void read_list_node(Reader& reader, List& list) {
  const uint64_t kind = reader.length();
  if (kind == kPlain) {
    list.elements.push_back(reader.string());
  } else if (kind == kPacked) {
    append_elements(read_listpack(reader), list);
  } else {
    reader.fail();
  }
}

}  // namespace

List read_list(Type type, Reader& reader) {
  if (type == Type::kListZiplist) return {read_ziplist(reader)};
  List list;
  const uint64_t count = reader.count();
  for (uint64_t i = 0; i < count && reader.ok(); ++i) {
    if (type == Type::kList) {
      list.elements.push_back(reader.string());
    } else if (type == Type::kListOfZiplists) {
      append_elements(read_ziplist(reader), list);
    } else {
      read_list_node(reader, list);
    }
  }
  return list;
}

void write(const List& list, std::string& out) {
  std::string nodes;
  uint64_t count = 0;
  ListpackWriter node;
  const auto finish_node = [&] {
    if (node.count() == 0) return;
    write_length(kPacked, nodes);
    node.finish(nodes);
    ++count;
  };
  for (const std::string& element : list.elements) {
    if (node.bytes() + element.size() > kNodeBytesMax) finish_node();
    if (element.size() <= kPackedElementBytesMax) {
      node.add(element);
      continue;
    }
    write_length(kPlain, nodes);
    write_string(element, nodes);
    ++count;
  }
  finish_node();
  write_type(Type::kListOfNodes, out);
  write_length(count, out);
  out.append(nodes);
}

}  // namespace kvorum::rdb
