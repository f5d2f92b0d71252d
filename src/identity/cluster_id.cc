#include "identity/cluster_id.h"

#include <fmt/format.h>

#include <charconv>

#include "base/crc32c.h"

namespace kvorum::identity {

namespace {

constexpr size_t kIdPartDigits = 12;
constexpr uint64_t kIdPartMask = (uint64_t{1} << 48) - 1;
constexpr UnixMillis kFreshForMs = UnixMillis{24} * 3600 * 1000;
// The start of 2026. A new machine may found a cluster before its clock has been set.
constexpr UnixMillis kClockIsSetFrom = 1'767'225'600'000;

constexpr uint32_t kCheckOfFounding = 0;
constexpr uint32_t kCheckOfCopy = UINT32_MAX;

std::string id_with_time(uint64_t random, UnixMillis now, uint32_t kind) {
  const std::string parts = fmt::format("{:012x}{:012x}", random & kIdPartMask, now & kIdPartMask);
  return fmt::format("{}{:08x}", parts, crc32c(parts) ^ kind);
}

std::optional<UnixMillis> time_in_id(std::string_view cluster, uint32_t kind) {
  if (cluster.size() != kClusterDigits) return std::nullopt;
  const std::string_view parts = cluster.substr(0, 2 * kIdPartDigits);
  if (cluster.substr(parts.size()) != fmt::format("{:08x}", crc32c(parts) ^ kind))
    return std::nullopt;
  UnixMillis time = 0;
  std::from_chars(parts.data() + kIdPartDigits, parts.data() + parts.size(), time, 16);
  return time;
}

}  // namespace

std::string founding_id(uint64_t random, UnixMillis now) {
  return id_with_time(random, now, kCheckOfFounding);
}

std::string copy_id(uint64_t random, UnixMillis now) {
  return id_with_time(random, now, kCheckOfCopy);
}

std::optional<UnixMillis> founded_at(std::string_view cluster) {
  return time_in_id(cluster, kCheckOfFounding);
}

bool is_fresh_and_younger(std::string_view cluster, std::string_view other, UnixMillis now,
                          std::optional<uint64_t> age_ms) {
  const std::optional<UnixMillis> founded = founded_at(cluster);
  if (!founded) return false;
  if (*founded < kClockIsSetFrom) return age_ms && *age_ms < kFreshForMs;
  const UnixMillis other_began =
      founded_at(other).value_or(time_in_id(other, kCheckOfCopy).value_or(0));
  return now < *founded + kFreshForMs && other_began < *founded;
}

}  // namespace kvorum::identity
