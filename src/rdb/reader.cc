#include "rdb/reader.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "rdb/lzf.h"
#include "rdb/packed_numbers.h"

namespace kvorum::rdb {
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

void Reader::pass_on(const Value& part) {
  expect(ok() && parts_->take(part));
  left_before_part_ = memory_left_;
}

uint64_t Reader::length() {
  return length_after(u8());
}

uint64_t Reader::length_after(uint8_t first) {
  const std::optional<uint64_t> length = read_length(first, [this](size_t n) { return raw(n); });
  expect(length.has_value());
  return length.value_or(0);
}

uint64_t Reader::count() {
  const uint64_t count = length();
  if (count <= in_.rest().size()) return count;
  fail();
  return 0;
}

std::string Reader::string() {
  const uint8_t first = u8();
  if (first == kCompressedString) return compressed_string();
  if (const int size = number_string_bytes(first); size > 0) {
    return claim(kElementBytes) ? std::to_string(read_signed(in_, size)) : std::string();
  }
  const std::string_view bytes = raw(length_after(first));
  return claim(kElementBytes + bytes.size()) ? std::string(bytes) : std::string();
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
    writer.u8(static_cast<uint8_t>(kLength14 | length >> 8));
    writer.u8(static_cast<uint8_t>(length));
  } else if (length <= UINT32_MAX) {
    writer.u8(kLength32);
    writer.u32_be(static_cast<uint32_t>(length));
  } else {
    write_wide_length(length, out);
  }
}

void write_wide_length(uint64_t length, std::string& out) {
  ByteWriter writer(out);
  writer.u8(kLength64);
  writer.u64_be(length);
}

void write_string(std::string_view bytes, std::string& out) {
  write_length(bytes.size(), out);
  out.append(bytes);
}

}  // namespace kvorum::rdb
