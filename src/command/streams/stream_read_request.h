// The arguments of XREAD and XREADGROUP.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>

#include "base/feature_level.h"
#include "command/spec.h"

namespace kvorum::command {

struct StreamReadRequest {
  uint64_t most = std::numeric_limits<uint64_t>::max();  // entries of each stream
  std::optional<uint64_t> block_ms;                      // 0: indefinitely
  std::string_view block;                                // the same as text
  Args keys;
  Args ids;
  // For XREADGROUP.
  std::optional<std::string_view> group;
  std::string_view consumer;
  bool acknowledged = false;         // at once: the entries do not become pending
  std::optional<uint64_t> claim_ms;  // pending entries that are idle for so long come first
  std::string_view claim;            // the same as text
};

// Handlers must pass the cluster's feature level. nullopt: an error reply was written.
std::optional<StreamReadRequest> parse_stream_read(Args args, bool by_group,
                                                   resp::ReplyWriter& reply,
                                                   FeatureLevel level = kFeatureLevelMax);

}  // namespace kvorum::command
