// What DUMP writes and RESTORE reads: the payloads of Redis (rdb/codec.h). RESTORE also reads the
// strings that earlier versions dumped in a format of their own. DUMP writes this format until the
// feature level allows the other:
//
//   payload = 0:u8 value 1:u8 crc32c:u32le     the checksum covers everything before it
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/feature_level.h"
#include "base/function_ref.h"
#include "base/result.h"
#include "command/spec.h"
#include "rdb/codec.h"

namespace kvorum::command {

// A payload may be longer than a value by this much, because a collection may be longer than any of
// its elements.
inline constexpr uint32_t kDumpFrameBytesMax = (24 << 20) + rdb::kFrameBytesMax;

// The payload that all members can restore at this feature level.
std::string encode_dump(const rdb::Value& value, FeatureLevel feature_level);

// The value of a payload. One that takes much memory is not held, but unpacked again in parts.
class ParsedDump {
 public:
  // Fails with an error reply of Redis, or if the value exceeds a limit. `feature_level` is that of
  // the replicated state. No result depends on `memory_bytes`. The payload must outlive the result.
  static Result<ParsedDump> parse(std::string_view payload, FeatureLevel feature_level,
                                  uint64_t value_bytes_max, uint64_t memory_bytes);

  // All of the value if it is a string or a small collection. See rdb::Parts.
  rdb::Value& last_part() { return last_part_; }
  // Until `visit` returns false.
  void for_each_part(const FunctionRef<bool(const rdb::Value& part)>& visit) const;

 private:
  std::string_view payload_;
  bool has_parts_ = false;
  rdb::Value last_part_;
};

// For Write::handles of RESTORE: a value can be much larger than its payload.
std::optional<HandledValue> restored_value(Args args);

}  // namespace kvorum::command
