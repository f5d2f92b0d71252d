#include "rdb/ziplist.h"

#include <limits>

#include "rdb/packed_numbers.h"

namespace kvorum::rdb {
namespace {

constexpr uint8_t kPackedEnd = 0xff;
constexpr uint8_t kLongSize = 0xfe;

void fail_read(ByteReader& reader) {
  reader.raw(std::numeric_limits<uint64_t>::max());
}

// The size of a ziplist's previous entry, or of a string in a zipmap.
uint32_t read_size(ByteReader& reader) {
  const uint8_t first = reader.u8();
  if (first < kLongSize) return first;
  if (first == kLongSize) return reader.u32_le();
  fail_read(reader);
  return 0;
}

std::string read_ziplist_string(ByteReader& reader, uint8_t first) {
  constexpr uint8_t kLongString = 0x80;
  if (first < 0x40) return std::string(reader.raw(first));
  if (first < 0x80) {
    const size_t size = static_cast<size_t>(first & 0x3f) << 8 | reader.u8();
    return std::string(reader.raw(size));
  }
  if (first == kLongString) return std::string(reader.raw(reader.u32_be()));
  fail_read(reader);
  return {};
}

std::string read_ziplist_element(ByteReader& reader) {
  constexpr uint8_t kZero = 0xf1;
  constexpr uint8_t kTwelve = 0xfd;
  const uint8_t first = reader.u8();
  if (first < 0xc0) return read_ziplist_string(reader, first);
  if (first >= kZero && first <= kTwelve) return std::to_string(first - kZero);
  switch (first) {
    case 0xc0:
      return std::to_string(read_signed(reader, 2));
    case 0xd0:
      return std::to_string(read_signed(reader, 4));
    case 0xe0:
      return std::to_string(read_signed(reader, 8));
    case 0xf0:
      return std::to_string(read_signed(reader, 3));
    case 0xfe:
      return std::to_string(read_signed(reader, 1));
    default:
      fail_read(reader);
      return {};
  }
}

}  // namespace

std::vector<std::string> read_ziplist(Reader& reader) {
  constexpr uint16_t kMany = 0xffff;
  const std::string ziplist = reader.string();
  ByteReader in(ziplist);
  const bool right_size = in.u32_le() == ziplist.size();
  const uint32_t last = in.u32_le();
  const auto count = static_cast<uint16_t>(read_signed(in, 2));
  const auto position = [&] { return ziplist.size() - in.rest().size(); };
  std::vector<std::string> elements;
  size_t begin = position();
  size_t previous = 0;
  while (reader.ok() && in.ok() && in.rest().size() > 1) {
    begin = position();
    reader.expect(read_size(in) == previous);
    elements.push_back(read_ziplist_element(in));
    previous = position() - begin;
    reader.claim(kElementBytes + previous);
  }
  reader.expect(right_size && last == begin && in.u8() == kPackedEnd && in.done() &&
                (count == kMany || count == elements.size()));
  return elements;
}

std::vector<std::string> read_zipmap(Reader& reader) {
  constexpr uint8_t kMany = 254;
  const std::string zipmap = reader.string();
  ByteReader in(zipmap);
  const uint8_t count = in.u8();
  std::vector<std::string> elements;
  while (reader.ok() && in.ok() && in.rest().size() > 1) {
    const std::string_view name = in.raw(read_size(in));
    const uint32_t value_bytes = read_size(in);
    const uint8_t unused = in.u8();
    const std::string_view value = in.raw(value_bytes);
    in.raw(unused);
    if (!reader.claim(2 * kElementBytes + name.size() + value.size())) break;
    elements.emplace_back(name);
    elements.emplace_back(value);
  }
  reader.expect(in.u8() == kPackedEnd && in.done() &&
                (count >= kMany || count == elements.size() / 2));
  return elements;
}

std::vector<std::string> read_intset(Reader& reader) {
  const std::string intset = reader.string();
  ByteReader in(intset);
  const uint32_t bytes = in.u32_le();
  const uint64_t count = in.u32_le();
  std::vector<std::string> elements;
  reader.expect((bytes == 2 || bytes == 4 || bytes == 8) && count * bytes == in.rest().size());
  int64_t previous = 0;
  for (uint64_t i = 0; i < count && reader.claim(kElementBytes); ++i) {
    const int64_t number = read_signed(in, static_cast<int>(bytes));
    reader.expect(i == 0 || number > previous);
    elements.push_back(std::to_string(number));
    previous = number;
  }
  return elements;
}

}  // namespace kvorum::rdb
