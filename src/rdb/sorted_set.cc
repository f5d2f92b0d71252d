// Sorted sets.
//
//   kSortedSetText     = count:length (member:string text)*
//   text               = n:u8 digits | 254 | 255                           254: inf, 255: -inf
//   kSortedSet         = count:length (member:string score:f64le)*         in any order
//   kSortedSetZiplist  = ziplist                                  members and scores in turn
//   kSortedSetListpack = listpack                                 members and scores in turn
#include <algorithm>
#include <bit>
#include <charconv>
#include <cmath>
#include <limits>
#include <utility>

#include "rdb/listpack.h"
#include "rdb/types.h"
#include "rdb/value_writer.h"
#include "rdb/ziplist.h"

namespace kvorum::rdb {
namespace {

constexpr double kNotANumber = std::numeric_limits<double>::quiet_NaN();

// NaN if it is not a number.
double parse_score(std::string_view text) {
  double score = 0;
  const char* const end = text.data() + text.size();
  const auto [parsed, error] = std::from_chars(text.data(), end, score);
  return error == std::errc() && parsed == end ? score : kNotANumber;
}

double read_score(Type type, Reader& reader) {
  constexpr double kInfinity = std::numeric_limits<double>::infinity();
  constexpr uint8_t kNan = 253;
  constexpr uint8_t kPositive = 254;
  constexpr uint8_t kNegative = 255;
  if (type == Type::kSortedSet) return std::bit_cast<double>(reader.u64_le());
  const uint8_t size = reader.u8();
  if (size == kNan) return kNotANumber;
  if (size == kPositive) return kInfinity;
  if (size == kNegative) return -kInfinity;
  return parse_score(reader.raw(size));
}

SortedSet in_order(SortedSet set, Reader& reader) {
  std::vector<std::string_view> names;
  for (const Scored& scored : set.members) {
    if (std::isnan(scored.score)) {
      reader.fail();
      return {};  // it could not be sorted
    }
    names.emplace_back(scored.member);
  }
  reader.expect(are_distinct(names));
  std::ranges::sort(set.members);
  return set;
}

SortedSet read_scored(Type type, Reader& reader) {
  SortedSet set;
  const uint64_t count = reader.count();
  for (uint64_t i = 0; i < count && reader.ok(); ++i) {
    if (reader.is_part_full()) reader.pass_on(in_order(std::exchange(set, {}), reader));
    std::string member = reader.string();
    set.members.push_back({read_score(type, reader), std::move(member)});
  }
  return set;
}

SortedSet read_packed_scores(Type type, Reader& reader) {
  SortedSet set;
  std::vector<std::string> elements =
      type == Type::kSortedSetZiplist ? read_ziplist(reader) : read_listpack(reader);
  reader.expect(elements.size() % 2 == 0);
  for (size_t i = 0; i + 1 < elements.size() && reader.claim(kElementBytes); i += 2) {
    set.members.push_back({parse_score(elements[i + 1]), std::move(elements[i])});
  }
  return set;
}

std::string format_score(double score) {
  constexpr size_t kDigitsMax = 32;
  char digits[kDigitsMax];
  return {digits, std::to_chars(digits, digits + sizeof(digits), score).ptr};
}

}  // namespace

SortedSet read_sorted_set(Type type, Reader& reader) {
  const bool packed = type == Type::kSortedSetZiplist || type == Type::kSortedSetListpack;
  return in_order(packed ? read_packed_scores(type, reader) : read_scored(type, reader), reader);
}

void write(const SortedSet& set, std::string& out) {
  const bool small = set.members.size() <= kListpackElementsMax &&
                     std::ranges::all_of(set.members, [](const Scored& scored) {
                       return scored.member.size() <= kListpackElementBytesMax;
                     });
  if (small) {
    ListpackWriter listpack;
    for (const Scored& scored : set.members) {
      listpack.add(scored.member);
      listpack.add(format_score(scored.score));
    }
    write_type(Type::kSortedSetListpack, out);
    return listpack.finish(out);
  }
  write_type(Type::kSortedSet, out);
  ValueWriter writer(out);
  writer.count(set.members.size());
  for (const Scored& scored : set.members) writer.scored(scored.member, scored.score);
}

}  // namespace kvorum::rdb
