#include "rdb/listpack.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <optional>

#include "rdb/packed_numbers.h"

namespace kvorum::rdb {
namespace {

constexpr uint8_t kListpackEnd = 0xff;
constexpr uint16_t kManyEntries = 0xffff;

enum ElementKind : uint8_t {
  kLongString = 0xf0,
  kNumber16 = 0xf1,
  kNumber24 = 0xf2,
  kNumber32 = 0xf3,
  kNumber64 = 0xf4
};

// Big-endian groups of 7 bits. All but the first have the highest bit set, so that the size can be
// read backwards. Redis writes one more byte than necessary for the last size of each length.
void append_size(size_t size, std::string& out) {
  if (size <= 127) return out.push_back(static_cast<char>(size));
  int groups = 2;
  while (groups < 5 && size >= (size_t{1} << (7 * groups)) - 1) ++groups;
  for (int group = groups - 1; group >= 0; --group) {
    const size_t mark = group == groups - 1 ? 0 : 0x80;
    out.push_back(static_cast<char>((size >> (7 * group) & 0x7f) | mark));
  }
}

std::string read_element(ByteReader& reader) {
  const uint8_t first = reader.u8();
  if (first < 0x80) return std::to_string(first);
  if (first < 0xc0) return std::string(reader.raw(first & 0x3f));
  if (first < 0xe0) {
    const int number = (first & 0x1f) << 8 | reader.u8();
    constexpr int kNegative = 1 << 12;
    return std::to_string(number < kNegative ? number : number - 2 * kNegative);
  }
  if (first < 0xf0) {
    const size_t size = static_cast<size_t>(first & 0x0f) << 8 | reader.u8();
    return std::string(reader.raw(size));
  }
  switch (first) {
    case kLongString:
      return std::string(reader.raw(reader.u32_le()));
    case kNumber16:
      return std::to_string(read_signed(reader, 2));
    case kNumber24:
      return std::to_string(read_signed(reader, 3));
    case kNumber32:
      return std::to_string(read_signed(reader, 4));
    case kNumber64:
      return std::to_string(read_signed(reader, 8));
    default:
      reader.raw(std::numeric_limits<uint64_t>::max());  // fails
      return {};
  }
}

std::optional<int64_t> canonical_number(std::string_view text) {
  constexpr size_t kDigitsMax = 20;
  if (text.empty() || text.size() > kDigitsMax) return std::nullopt;
  int64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto [parsed, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc() || parsed != end) return std::nullopt;
  if (text.size() > 1 && (text.starts_with('0') || text.starts_with("-0"))) return std::nullopt;
  return number;
}

bool fits(int64_t number, int bits) {
  const int64_t limit = int64_t{1} << (bits - 1);
  return number >= -limit && number < limit;
}

}  // namespace

std::vector<std::string> read_listpack(Reader& reader) {
  const std::string listpack = reader.string();
  ByteReader in(listpack);
  const bool right_size = in.u32_le() == listpack.size();
  const auto count = static_cast<uint16_t>(read_signed(in, 2));
  std::vector<std::string> elements;
  elements.reserve(std::min<size_t>(count, listpack.size() / 2));
  while (reader.ok() && in.ok() && in.rest().size() > 1) {
    const size_t before = in.rest().size();
    elements.push_back(read_element(in));
    const size_t size = before - in.rest().size();
    std::string expected;
    append_size(size, expected);
    if (!reader.claim(kElementBytes + size) || in.raw(expected.size()) != expected) break;
  }
  reader.expect(right_size && in.u8() == kListpackEnd && in.done() &&
                (count == kManyEntries || count == elements.size()));
  return elements;
}

size_t listpack_bytes(std::string_view element) {
  if (const std::optional<int64_t> number = canonical_number(element))
    return listpack_bytes(*number);
  const size_t bytes = element.size() + (element.size() < 64 ? 1 : element.size() < 4096 ? 2 : 5);
  return bytes + (bytes < 128 ? 1 : bytes < 16383 ? 2 : 3);
}

size_t listpack_bytes(int64_t number) {
  if (number >= 0 && number < 0x80) return 2;
  return fits(number, 13)   ? 3
         : fits(number, 16) ? 4
         : fits(number, 24) ? 5
         : fits(number, 32) ? 6
                            : 10;
}

void ListpackWriter::add(std::string_view element) {
  if (const std::optional<int64_t> number = canonical_number(element)) return add(*number);
  constexpr size_t kUsualBytes = 1000;
  if (entries_.empty()) entries_.reserve(kUsualBytes);
  const size_t begin = entries_.size();
  ByteWriter writer(entries_);
  const size_t size = element.size();
  if (size < 1U << 6) {
    writer.u8(static_cast<uint8_t>(0x80 | size));
  } else if (size < 1U << 12) {
    writer.u8(static_cast<uint8_t>(0xe0 | size >> 8));
    writer.u8(static_cast<uint8_t>(size));
  } else {
    writer.u8(kLongString);
    writer.u32_le(static_cast<uint32_t>(size));
  }
  writer.raw(element);
  append_size(entries_.size() - begin, entries_);
  ++count_;
}

void ListpackWriter::add(int64_t number) {
  const size_t begin = entries_.size();
  ByteWriter writer(entries_);
  if (number >= 0 && number < 0x80) {
    writer.u8(static_cast<uint8_t>(number));
  } else if (fits(number, 13)) {
    writer.u8(static_cast<uint8_t>(0xc0 | (number >> 8 & 0x1f)));
    writer.u8(static_cast<uint8_t>(number));
  } else if (fits(number, 16)) {
    writer.u8(kNumber16);
    write_signed(number, 2, entries_);
  } else if (fits(number, 24)) {
    writer.u8(kNumber24);
    write_signed(number, 3, entries_);
  } else if (fits(number, 32)) {
    writer.u8(kNumber32);
    write_signed(number, 4, entries_);
  } else {
    writer.u8(kNumber64);
    write_signed(number, 8, entries_);
  }
  append_size(entries_.size() - begin, entries_);
  ++count_;
}

void ListpackWriter::finish(std::string& out) {
  const size_t bytes = entries_.size() + kListpackFrameBytes;
  constexpr size_t kLengthAndFooterBytes = 24;
  out.reserve(out.size() + bytes + kLengthAndFooterBytes);
  write_length(bytes, out);
  ByteWriter writer(out);
  writer.u32_le(static_cast<uint32_t>(bytes));
  write_signed(count_ < kManyEntries ? static_cast<int64_t>(count_) : kManyEntries, 2, out);
  writer.raw(entries_);
  writer.u8(kListpackEnd);
  *this = ListpackWriter();
}

}  // namespace kvorum::rdb
