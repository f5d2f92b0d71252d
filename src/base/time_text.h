// Times and durations as text. Nothing here depends on the locale or the time zone. Any thread.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"

namespace kvorum {

// Such as 2030-01-31T12:00:00Z.
std::string utc_text(UnixMillis time);
// Such as 2030-01-31T12:00:00.250Z.
std::string time_text(UnixMillis time);
// Such as "Thu, 31 Jan 2030 12:00:00 GMT" (RFC 9110 5.6.7).
std::string http_date(UnixMillis time);

// duration = ["+"] ("0" | {number ("ns" | "us" | "µs" | "ms" | "s" | "m" | "h")}), as in Go.
std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text);

}  // namespace kvorum
