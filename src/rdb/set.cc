// Sets.
//
//   kSet         = count:length string*
//   kSetIntset   = intset
//   kSetListpack = listpack
#include <utility>

#include "rdb/listpack.h"
#include "rdb/types.h"
#include "rdb/value_writer.h"
#include "rdb/ziplist.h"

namespace kvorum::rdb {
namespace {

Set checked_set(std::vector<std::string> members, Reader& reader) {
  reader.expect(are_distinct({members.begin(), members.end()}));
  return {std::move(members)};
}

std::vector<std::string> read_members(Type type, Reader& reader) {
  if (type == Type::kSetIntset) return read_intset(reader);
  if (type == Type::kSetListpack) return read_listpack(reader);
  std::vector<std::string> members;
  const uint64_t count = reader.count();
  for (uint64_t i = 0; i < count && reader.ok(); ++i) {
    if (reader.is_part_full()) reader.pass_on(checked_set(std::exchange(members, {}), reader));
    members.push_back(reader.string());
  }
  return members;
}

}  // namespace

Set read_set(Type type, Reader& reader) {
  return checked_set(read_members(type, reader), reader);
}

// Redis chooses its own encoding when it reads this one. Redis 7.0 does not know kSetListpack.
void write(const Set& set, std::string& out) {
  write_type(Type::kSet, out);
  ValueWriter writer(out);
  writer.count(set.members.size());
  for (const std::string& member : set.members) writer.element(member);
}

}  // namespace kvorum::rdb
