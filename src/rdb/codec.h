// The payloads of Redis' DUMP. Reads what Redis 5 to 8.8 and Valkey up to 9.1 write, and writes
// what Redis 7.0 and later read. Payloads come from strangers: damaged ones are refused, and memory
// is limited.
//
//   payload = type:u8 value version:u16le crc64:u64le     the checksum covers everything before it
//
// `type` is one of Type (types.h). The file of each type describes its values.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/feature_level.h"
#include "base/result.h"
#include "rdb/value.h"

namespace kvorum::rdb {

// What surrounds the bytes of a string in its payload, at most.
inline constexpr size_t kFrameBytesMax = 20;

// Which payloads are accepted.
enum class Versions : uint8_t { kUpToRedis7, kAll };
constexpr Versions versions_at(FeatureLevel feature_level) {
  return feature_level.has_redis8() ? Versions::kAll : Versions::kUpToRedis7;
}

// Whether the checksum matches and the version is known.
bool is_intact(std::string_view payload, Versions versions = Versions::kAll);

// The name of the payload's type if it is a known one that Value lacks: an array, or a module's.
std::optional<std::string> unsupported_type(std::string_view payload);

// Compressed values can be much larger than their payload. This is enough for a list of a million
// short elements, however well it was compressed.
constexpr size_t memory_bytes_max(size_t payload_bytes) {
  constexpr size_t kAlways = size_t{64} << 20;
  constexpr size_t kPerByte = 64;
  return kAlways + kPerByte * payload_bytes;
}

// nullopt if the payload is not intact, its value is empty or inconsistent, or takes more memory.
// With `parts`, the result is the last part, and the others may have been taken before a failure.
std::optional<Value> decode(std::string_view payload, Versions versions = Versions::kAll,
                            const Parts* parts = nullptr);
// Accepts any version and checksum: newer servers still use the known encodings for most values.
std::optional<Value> decode_unchecked(std::string_view payload, const Parts* parts = nullptr);
// Of a type and a value without anything after them.
std::optional<Value> decode_body(std::string_view body, const Parts* parts = nullptr);

// A hash with deadlines can only be read by Redis 7.4 and later. A consumer's `active_ms` is lost.
// Only a stream may be empty.
std::string encode(const Value& value);

// The payloads of FUNCTION DUMP and FUNCTION RESTORE, which contain the source of each library.
std::string encode_libraries(const std::vector<std::string>& sources);
// The error is a reply of Redis.
Result<std::vector<std::string>> decode_libraries(std::string_view payload, Versions versions);

}  // namespace kvorum::rdb
