// Cluster ids: 32 hexadecimal digits. The id of a cluster that was founded without data tells when
// that happened, so that a node can recognise a member of an older cluster by its greeting.
//
//   id = random(12) time(12) check(8)    time: Unix milliseconds; check: CRC-32C of the rest
//
// A restored or detached cluster has the complement as its check. Descendants, and clusters of
// older versions, have ids that are random throughout.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"

namespace kvorum::identity {

inline constexpr size_t kClusterDigits = 32;

std::string founding_id(uint64_t random, UnixMillis now);
// For a restored or detached cluster, which must never pass for older than its original.
std::string copy_id(uint64_t random, UnixMillis now);
// Nothing unless it is a founding_id().
std::optional<UnixMillis> founded_at(std::string_view cluster);

// Whether `cluster` was founded without data recently, and after `other`. `age_ms` is the time
// since the founding if this process saw it; it counts if the clock was not set then.
bool is_fresh_and_younger(std::string_view cluster, std::string_view other, UnixMillis now,
                          std::optional<uint64_t> age_ms = std::nullopt);

}  // namespace kvorum::identity
