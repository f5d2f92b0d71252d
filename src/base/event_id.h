// EventId: the n-th change made by the command or transaction that created a revision. Identical on
// every node and always increasing. Written as `<revision>-<change>`, like a Redis stream id.
#pragma once

#include <fmt/format.h>

#include <compare>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum {

struct EventId {
  uint64_t revision = 0;
  uint32_t change = 0;

  constexpr auto operator<=>(const EventId&) const = default;
  // The next greater id; the greatest id returns itself.
  constexpr EventId next() const {
    if (change < std::numeric_limits<uint32_t>::max()) return {revision, change + 1};
    if (revision < std::numeric_limits<uint64_t>::max()) return {revision + 1, 0};
    return *this;
  }
  std::string to_string() const;
  // Accepts "42-3", or "42" for 42-0.
  static std::optional<EventId> parse(std::string_view text);
};

}  // namespace kvorum

template <>
struct fmt::formatter<kvorum::EventId> : fmt::formatter<std::string_view> {
  format_context::iterator format(const kvorum::EventId& id, format_context& context) const;
};
