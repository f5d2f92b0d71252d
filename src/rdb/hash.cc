// Hashes.
//
//   kHash                 = count:length (name:string value:string)*
//   kHashZipmap           = zipmap
//   kHashZiplist          = ziplist                                      names and values in turn
//   kHashListpack         = listpack                                     names and values in turn
//   kExpiringHash         = first:u64le count:length (after:length name:string value:string)*
//   kExpiringHashListpack = first:u64le listpack                         name, value, deadline
//   kValkeyExpiringHash   = count:length (name:string value:string deadline:i64le)*    -1: none
//
// `first` is the earliest deadline. A field's deadline is `first` + `after` - 1; 0: none.
#include <algorithm>
#include <utility>

#include "base/parse_number.h"
#include "rdb/listpack.h"
#include "rdb/types.h"
#include "rdb/value_writer.h"
#include "rdb/ziplist.h"

namespace kvorum::rdb {
namespace {

// Redis' limit for the deadline of a field.
constexpr uint64_t kDeadlineMax = (uint64_t{1} << 46) - 1;

Hash checked_hash(Hash hash, Reader& reader) {
  std::vector<std::string_view> names;
  names.reserve(hash.fields.size());
  for (const Field& field : hash.fields) {
    reader.expect(field.deadline <= kDeadlineMax);
    names.emplace_back(field.name);
  }
  reader.expect(are_distinct(names));
  return hash;
}

// `width` elements for each field.
Hash hash_of(std::vector<std::string>&& elements, size_t width, Reader& reader) {
  Hash hash;
  reader.expect(elements.size() % width == 0);
  hash.fields.reserve(elements.size() / width);
  for (size_t i = 0; i + width <= elements.size() && reader.claim(2 * kElementBytes); i += width) {
    Field field{std::move(elements[i]), std::move(elements[i + 1])};
    if (width == 3) reader.expect(parse_number(elements[i + 2], field.deadline));
    hash.fields.push_back(std::move(field));
  }
  return hash;
}

Hash read_fields(Type type, Reader& reader) {
  const bool expiring = type == Type::kExpiringHash;
  Hash hash;
  const uint64_t first = expiring ? reader.u64_le() : 0;
  const uint64_t count = reader.count();
  reader.expect(first <= kDeadlineMax);
  for (uint64_t i = 0; i < count && reader.ok(); ++i) {
    if (reader.is_part_full()) reader.pass_on(checked_hash(std::exchange(hash, {}), reader));
    Field field;
    const uint64_t after = expiring ? reader.length() : 0;
    reader.expect(after <= kDeadlineMax);
    if (after != 0) field.deadline = first + after - 1;
    field.name = reader.string();
    field.value = reader.string();
    const uint64_t deadline =
        type == Type::kValkeyExpiringHash ? reader.u64_le() : kValkeyNoDeadline;
    if (deadline != kValkeyNoDeadline) {
      reader.expect(static_cast<int64_t>(deadline) >= 0);
      // Valkey allows later deadlines than Redis, whose limit is in the year 4199.
      field.deadline = std::clamp<uint64_t>(deadline, 1, kDeadlineMax);
    }
    hash.fields.push_back(std::move(field));
  }
  return hash;
}

Hash read_any_hash(Type type, Reader& reader) {
  switch (type) {
    case Type::kHashZipmap:
      return hash_of(read_zipmap(reader), 2, reader);
    case Type::kHashZiplist:
      return hash_of(read_ziplist(reader), 2, reader);
    case Type::kHashListpack:
      return hash_of(read_listpack(reader), 2, reader);
    case Type::kExpiringHashListpack:
      reader.u64_le();
      return hash_of(read_listpack(reader), 3, reader);
    default:
      return read_fields(type, reader);
  }
}

}  // namespace

Hash read_hash(Type type, Reader& reader) {
  return checked_hash(read_any_hash(type, reader), reader);
}

void write(const Hash& hash, std::string& out) {
  bool small = hash.fields.size() <= kListpackElementsMax;
  uint64_t earliest = 0;
  for (const Field& field : hash.fields) {
    if (field.deadline != 0) {
      earliest = std::min(earliest == 0 ? kDeadlineMax : earliest, field.deadline);
    }
    small &= std::max(field.name.size(), field.value.size()) <= kListpackElementBytesMax;
  }
  if (small && earliest == 0) {
    ListpackWriter listpack;
    for (const Field& field : hash.fields) {
      listpack.add(field.name);
      listpack.add(field.value);
    }
    write_type(Type::kHashListpack, out);
    return listpack.finish(out);
  }
  write_type(hash_type(earliest), out);
  ValueWriter writer(out);
  writer.begin_fields(hash.fields.size(), earliest);
  for (const Field& field : hash.fields) writer.field(field.name, field.value, field.deadline);
}

}  // namespace kvorum::rdb
