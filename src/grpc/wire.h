// What gRPC adds to HTTP/2: the framing of messages, and the formats of its headers. No I/O; any
// thread. Each direction of a call carries
//
//   { format:u8 size:u32be byte{size} }    format 0: plain, 1: compressed as grpc-encoding says
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "grpc/status.h"

namespace kvorum::grpc {

inline constexpr std::string_view kContentType = "application/grpc";

struct Prefix {
  static constexpr size_t kBytes = 5;
  static constexpr uint8_t kPlain = 0;
  static constexpr uint8_t kCompressed = 1;

  uint8_t format = kPlain;
  size_t message_bytes = 0;

  size_t framed_bytes() const { return kBytes + message_bytes; }
};

// Nothing if `input` is too short.
inline std::optional<Prefix> read_prefix(std::string_view input) {
  if (input.size() < Prefix::kBytes) return std::nullopt;
  return Prefix{static_cast<uint8_t>(input[0]), get_u32_be(input.data() + 1)};
}
// Of a plain message.
std::string encode_prefix(size_t message_bytes);
// Whether a receiver accepts the message. The texts are those of grpc-go.
Status judge_prefix(const Prefix& prefix, size_t message_bytes_max, bool is_gzip);
// Replaces `message`. It stops as soon as the result exceeds the limit.
Status inflate_message(std::string_view gzip, size_t message_bytes_max, std::string& message);

bool is_grpc_content_type(std::string_view value);
// grpc-timeout = digit{1,8} ("H" | "M" | "S" | "m" | "u" | "n"). The result is at most a year.
std::optional<std::chrono::nanoseconds> parse_timeout(std::string_view value);
// The value of grpc-message. A long text is cut, because clients limit the size of trailers.
std::string encode_status_message(std::string_view text);

}  // namespace kvorum::grpc
