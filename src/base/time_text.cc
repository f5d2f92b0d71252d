#include "base/time_text.h"

#include <fmt/chrono.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <utility>

namespace kvorum {

namespace {

std::tm utc_calendar(UnixMillis time) {
  return fmt::gmtime(static_cast<std::time_t>(time / 1000));
}

}  // namespace

std::string utc_text(UnixMillis time) {
  return fmt::format("{:%FT%T}Z", utc_calendar(time));
}

std::string time_text(UnixMillis time) {
  return fmt::format("{:%FT%T}.{:03}Z", utc_calendar(time), time % 1000);
}

std::string http_date(UnixMillis time) {
  return fmt::format("{:%a, %d %b %Y %T} GMT", utc_calendar(time));
}

std::optional<std::chrono::nanoseconds> parse_duration(std::string_view text) {
  using Unit = std::pair<std::string_view, double>;
  constexpr Unit kUnits[] = {{"ns", 1},  {"us", 1e3}, {"µs", 1e3},  {"ms", 1e6},
                             {"s", 1e9}, {"m", 60e9}, {"h", 3600e9}};
  constexpr std::string_view kDigits = "0123456789.";
  constexpr double kNanosecondsMax = 9e18;
  if (text.starts_with('+')) text.remove_prefix(1);
  if (text == "0") return std::chrono::nanoseconds(0);
  double total = 0;
  do {
    const std::string_view digits = text.substr(0, text.find_first_not_of(kDigits));
    text.remove_prefix(digits.size());
    const std::string_view name = text.substr(0, text.find_first_of(kDigits));
    text.remove_prefix(name.size());
    const Unit* unit = std::ranges::find(kUnits, name, &Unit::first);
    double number = 0;
    const auto [end, error] = std::from_chars(digits.begin(), digits.end(), number);
    if (error != std::errc() || end != digits.end() || unit == std::end(kUnits)) return {};
    total += number * unit->second;
  } while (!text.empty());
  if (total > kNanosecondsMax) return std::nullopt;
  return std::chrono::nanoseconds(std::llround(total));
}

}  // namespace kvorum
