#include "grpc/wire.h"

#define ZLIB_CONST
#include <fmt/format.h>
#include <zlib.h>

#include <algorithm>
#include <memory>

#include "base/check.h"
#include "base/parse_number.h"
#include "base/percent_escapes.h"

namespace kvorum::grpc {

namespace {

constexpr size_t kTimeoutDigitsMax = 8;
constexpr std::chrono::nanoseconds kTimeoutMax = std::chrono::hours(365 * 24);
// Escapes may triple it, and some clients accept only 8 KiB of trailers.
constexpr size_t kStatusTextBytesMax = 2048;
constexpr int kGzipWindowBits = 16 + MAX_WBITS;
constexpr size_t kInflatedBytesMin = 1024;

std::optional<std::chrono::nanoseconds> timeout_unit(char letter) {
  switch (letter) {
    case 'H':
      return std::chrono::hours(1);
    case 'M':
      return std::chrono::minutes(1);
    case 'S':
      return std::chrono::seconds(1);
    case 'm':
      return std::chrono::milliseconds(1);
    case 'u':
      return std::chrono::microseconds(1);
    case 'n':
      return std::chrono::nanoseconds(1);
    default:
      return std::nullopt;
  }
}

}  // namespace

std::string encode_prefix(size_t message_bytes) {
  CHECK(message_bytes <= UINT32_MAX);
  std::string prefix(Prefix::kBytes, '\0');
  put_u32_be(&prefix[1], static_cast<uint32_t>(message_bytes));
  return prefix;
}

Status judge_prefix(const Prefix& prefix, size_t message_bytes_max, bool is_gzip) {
  if (prefix.message_bytes > message_bytes_max) {
    return {Code::kResourceExhausted,
            fmt::format("grpc: received message larger than max ({} vs. {})", prefix.message_bytes,
                        message_bytes_max)};
  }
  if (prefix.format > Prefix::kCompressed) {
    return {Code::kInternal,
            fmt::format("grpc: received unexpected payload format {}", prefix.format)};
  }
  if (prefix.format == Prefix::kCompressed && !is_gzip) {
    return {Code::kInternal, "grpc: compressed flag set with identity or empty encoding"};
  }
  return {};
}

Status inflate_message(std::string_view gzip, size_t message_bytes_max, std::string& message) {
  z_stream stream{};
  CHECK(inflateInit2(&stream, kGzipWindowBits) == Z_OK);
  const std::unique_ptr<z_stream, int (*)(z_stream*)> end(&stream, inflateEnd);
  stream.next_in = reinterpret_cast<const Bytef*>(gzip.data());
  stream.avail_in = static_cast<uInt>(gzip.size());
  int result = Z_OK;
  while (result == Z_OK && stream.total_out <= message_bytes_max) {
    const size_t done = stream.total_out;
    message.resize(std::min(std::max(2 * done, kInflatedBytesMin), message_bytes_max + 1));
    stream.next_out = reinterpret_cast<Bytef*>(message.data() + done);
    stream.avail_out = static_cast<uInt>(message.size() - done);
    result = inflate(&stream, Z_NO_FLUSH);
  }
  message.resize(stream.total_out);
  if (message.size() > message_bytes_max) {
    return {Code::kResourceExhausted,
            fmt::format("grpc: received message after decompression larger than max {}",
                        message_bytes_max)};
  }
  if (result == Z_STREAM_END && stream.avail_in == 0) return {};
  return {Code::kInternal, "grpc: failed to decompress the received message"};
}

bool is_grpc_content_type(std::string_view value) {
  if (!value.starts_with(kContentType)) return false;
  value.remove_prefix(kContentType.size());
  return value.empty() || value[0] == '+' || value[0] == ';';
}

std::optional<std::chrono::nanoseconds> parse_timeout(std::string_view value) {
  if (value.empty() || value.size() > kTimeoutDigitsMax + 1) return std::nullopt;
  const auto unit = timeout_unit(value.back());
  const auto count = parse_number<uint32_t>(value.substr(0, value.size() - 1));
  if (!unit || !count) return std::nullopt;
  return *count > kTimeoutMax / *unit ? kTimeoutMax : *count * *unit;
}

std::string encode_status_message(std::string_view text) {
  text = text.substr(0, kStatusTextBytesMax);
  size_t seen = 0;
  return percent_escaped(text, [&](char c) {
    ++seen;
    // RFC 9113 8.2.1: a value neither begins nor ends with a space.
    if (c == ' ') return seen > 1 && seen < text.size();
    return c > ' ' && c <= '~' && c != '%';
  });
}

}  // namespace kvorum::grpc
