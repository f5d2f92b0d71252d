// The cursor and the options of SCAN, HSCAN, SSCAN and ZSCAN.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/glob.h"
#include "command/spec.h"
#include "state/keyspace.h"

namespace kvorum::command {

enum class ScanOf : uint8_t { kKeys, kFields, kMembers, kScoredMembers };

struct ScanOptions {
  uint64_t count = 10;
  std::optional<Glob> pattern;
  std::optional<std::string_view> type;  // only of keys
  bool no_values = false;                // NOVALUES of fields, or NOSCORES
};

// These write the error reply if they return nullopt. `begin`: the first option among `args`.
std::optional<uint64_t> parse_cursor(std::string_view text, resp::ReplyWriter& reply);
std::optional<ScanOptions> parse_scan_options(const Keyspace& keys, Args args, size_t begin,
                                              ScanOf what, resp::ReplyWriter& reply);

}  // namespace kvorum::command
