// DUMP payloads that were put together byte by byte: encodings that an installed redis-server no
// longer writes, or does not write yet.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "rdb/value.h"

namespace kvorum::command::testing {

// Appends the version and the checksum.
std::string sealed(std::string_view body, uint8_t version = 9);

struct KnownPayload {
  std::string_view name;
  uint8_t version;  // 9: Redis 5 and 6, 10: 7.0, 11: 7.2, 12: 7.4
  std::string body;
  rdb::Value value;
};
std::vector<KnownPayload> known_payloads();

}  // namespace kvorum::command::testing
