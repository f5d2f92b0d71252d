// Sets.
//
//   kSet         = count:length string*
//   kSetIntset   = intset
//   kSetListpack = listpack
#include "rdb/listpack.h"
#include "rdb/types.h"
#include "rdb/value_writer.h"
#include "rdb/ziplist.h"

namespace kvorum::rdb {
namespace {

std::vector<std::string> read_members(Type type, Reader& reader) {
  if (type == Type::kSetIntset) return read_intset(reader);
  if (type == Type::kSetListpack) return read_listpack(reader);
  std::vector<std::string> members;
  const uint64_t count = reader.count();
  for (uint64_t i = 0; i < count && reader.ok(); ++i) members.push_back(reader.string());
  return members;
}

}  // namespace

Set read_set(Type type, Reader& reader) {
  Set set{read_members(type, reader)};
  reader.expect(are_distinct({set.members.begin(), set.members.end()}));
  return set;
}

// Redis chooses its own encoding when it reads this one. Redis 7.0 does not know kSetListpack.
void write(const Set& set, std::string& out) {
  write_type(Type::kSet, out);
  ValueWriter writer(out);
  writer.count(set.members.size());
  for (const std::string& member : set.members) writer.element(member);
}

}  // namespace kvorum::rdb
