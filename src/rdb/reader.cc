#include "rdb/reader.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "rdb/lzf.h"

namespace kvorum::rdb {
namespace {

constexpr uint8_t kLength32 = 0x80;
constexpr uint8_t kLength64 = 0x81;

// The two highest bits of the first byte.
enum LengthKind : uint8_t { kSixBits = 0, kFourteenBits = 1, kWhole = 2, kEncoded = 3 };

enum StringEncoding : uint8_t { kInt8 = 0, kInt16 = 1, kInt32 = 2, kCompressed = 3 };

}  // namespace

void Reader::fail() {
  in_ = ByteReader({});
  in_.u8();
}

bool Reader::claim(size_t bytes) {
  if (bytes > memory_left_) {
    fail();
    return false;
  }
  memory_left_ -= bytes;
  return ok();
}

uint64_t Reader::length() {
  return length_after(u8());
}

uint64_t Reader::length_after(uint8_t first) {
  constexpr uint8_t kSixBitMask = 0x3f;
  switch (first >> 6) {
    case kSixBits:
      return first;
    case kFourteenBits:
      return static_cast<uint64_t>(first & kSixBitMask) << 8 | u8();
    default:
      break;
  }
  if (first == kLength32) return in_.u32_be();
  if (first == kLength64) return in_.u64_be();
  fail();
  return 0;
}

uint64_t Reader::count() {
  const uint64_t count = length();
  if (count <= in_.rest().size()) return count;
  fail();
  return 0;
}

std::string Reader::string() {
  const uint8_t first = u8();
  if (first >> 6 == kEncoded) return encoded_string(first & 0x3f);
  const std::string_view bytes = raw(length_after(first));
  return claim(kElementBytes + bytes.size()) ? std::string(bytes) : std::string();
}

std::string Reader::encoded_string(uint8_t encoding) {
  if (encoding == kCompressed) return compressed_string();
  if (!claim(kElementBytes)) return {};
  const auto byte = [this](int shift) { return static_cast<uint32_t>(u8()) << shift; };
  switch (encoding) {
    case kInt8:
      return std::to_string(static_cast<int8_t>(u8()));
    case kInt16: {
      const uint32_t low = byte(0);
      return std::to_string(static_cast<int16_t>(low | byte(8)));
    }
    case kInt32:
      return std::to_string(static_cast<int32_t>(in_.u32_le()));
    default:
      fail();
      return {};
  }
}

std::string Reader::compressed_string() {
  const uint64_t compressed_bytes = length();
  const uint64_t bytes = length();
  const std::string_view compressed = raw(compressed_bytes);
  if (!ok() || !claim(kElementBytes) || !claim(bytes)) return {};
  std::optional<std::string> string = lzf_decompress(compressed, bytes);
  if (string) return *std::move(string);
  fail();
  return {};
}

bool are_distinct(const std::vector<std::string_view>& names) {
  // Comparing hashes first is several times faster for a million names.
  std::vector<std::pair<size_t, std::string_view>> hashed;
  hashed.reserve(names.size());
  for (const std::string_view name : names) {
    hashed.emplace_back(std::hash<std::string_view>()(name), name);
  }
  std::ranges::sort(hashed);
  return std::ranges::adjacent_find(hashed) == hashed.end();
}

void write_length(uint64_t length, std::string& out) {
  ByteWriter writer(out);
  if (length < 1U << 6) {
    writer.u8(static_cast<uint8_t>(length));
  } else if (length < 1U << 14) {
    writer.u8(static_cast<uint8_t>(kFourteenBits << 6 | length >> 8));
    writer.u8(static_cast<uint8_t>(length));
  } else if (length <= UINT32_MAX) {
    writer.u8(kLength32);
    writer.u32_be(static_cast<uint32_t>(length));
  } else {
    writer.u8(kLength64);
    writer.u64_be(length);
  }
}

void write_string(std::string_view bytes, std::string& out) {
  write_length(bytes.size(), out);
  out.append(bytes);
}

}  // namespace kvorum::rdb
