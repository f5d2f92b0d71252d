#include "cli/maintenance/archive/moment.h"

#include <algorithm>
#include <ctime>
#include <optional>
#include <set>
#include <tuple>

#include "base/parse_number.h"
#include "base/time_text.h"
#include "cli/maintenance/archive/local_zone.h"

namespace kvorum::maintenance::archive {
namespace {

// A time as it was written.
struct WrittenTime {
  std::tm parts{};
  bool has_date = false;
  int millis = 0;
  std::optional<int> offset_s;
};

bool take_text(std::string_view& text, std::string_view expected) {
  if (!text.starts_with(expected)) return false;
  text.remove_prefix(expected.size());
  return true;
}

bool take_digits(std::string_view& text, size_t count, int& number) {
  const auto parsed = parse_number<uint16_t>(text.substr(0, count));
  if (!parsed || text.size() < count) return false;
  number = *parsed;
  text.remove_prefix(count);
  return true;
}

bool take_date(std::string_view& text, std::tm& parts) {
  const bool taken = take_digits(text, 4, parts.tm_year) && take_text(text, "-") &&
                     take_digits(text, 2, parts.tm_mon) && take_text(text, "-") &&
                     take_digits(text, 2, parts.tm_mday);
  parts.tm_year -= 1900;
  parts.tm_mon -= 1;
  return taken && (take_text(text, "T") || take_text(text, " "));
}

bool take_time_of_day(std::string_view& text, WrittenTime& time) {
  if (!take_digits(text, 2, time.parts.tm_hour) || !take_text(text, ":") ||
      !take_digits(text, 2, time.parts.tm_min)) {
    return false;
  }
  if (!take_text(text, ":")) return true;
  if (!take_digits(text, 2, time.parts.tm_sec)) return false;
  if (!take_text(text, ".") && !take_text(text, ",")) return true;
  int weight = 100;
  for (int digit = 0; take_digits(text, 1, digit); weight /= 10) time.millis += digit * weight;
  return weight < 100;
}

bool parse_zone(std::string_view text, std::optional<int>& offset_s) {
  if (text.empty()) return true;
  take_text(text, " ");
  offset_s = 0;
  if (text == "Z" || text == "UTC") return true;
  const bool west = take_text(text, "-");
  int hours = 0;
  int minutes = 0;
  if ((!west && !take_text(text, "+")) || !take_digits(text, 2, hours)) return false;
  if ((take_text(text, ":") || !text.empty()) && !take_digits(text, 2, minutes)) return false;
  offset_s = (west ? -60 : 60) * (hours * 60 + minutes);
  return text.empty() && hours < 24 && minutes < 60;
}

// strptime() and cctz::parse() are too lenient for a restore: they take "25-06-30" for the year 25.
std::optional<WrittenTime> parse_written_time(std::string_view text) {
  WrittenTime time;
  time.has_date = text.size() > 4 && text[4] == '-';
  if (time.has_date && !take_date(text, time.parts)) return std::nullopt;
  if (!take_time_of_day(text, time) || !parse_zone(text, time.offset_s)) return std::nullopt;
  return time;
}

std::tm parts_in_zone(time_t seconds, std::optional<int> offset_s) {
  std::tm parts{};
  if (offset_s) {
    seconds += *offset_s;
    gmtime_r(&seconds, &parts);
  } else {
    tzset();
    localtime_r(&seconds, &parts);
  }
  return parts;
}

auto calendar_fields(const std::tm& parts) {
  return std::tuple(parts.tm_year, parts.tm_mon, parts.tm_mday, parts.tm_hour, parts.tm_min,
                    parts.tm_sec);
}

// The Unix times at which a clock in the zone shows this time.
std::set<time_t> instants_of(const WrittenTime& time) {
  std::set<time_t> instants;
  for (const int summer : {0, 1}) {
    std::tm parts = time.parts;
    parts.tm_isdst = summer;
    const time_t seconds = time.offset_s ? timegm(&parts) - *time.offset_s : std::mktime(&parts);
    const std::tm shown = parts_in_zone(seconds, time.offset_s);
    if (seconds > 0 && calendar_fields(shown) == calendar_fields(time.parts)) {
      instants.insert(seconds);
    }
  }
  return instants;
}

}  // namespace

std::string Moment::text() const {
  if (kind == Kind::kEnd) return "the end of the archive";
  const std::string place = kind == Kind::kTime ? time_text(time) : "event " + id.to_string();
  return before ? "the moment before " + place : place;
}

Result<Moment> parse_moment(std::string_view text, UnixMillis now) {
  if (text == "now") return Moment{};
  if (const auto id = EventId::parse(text)) return Moment{.kind = Moment::Kind::kEvent, .id = *id};
  std::optional<WrittenTime> time = parse_written_time(text);
  if (!time) {
    return fail(
        "'{}' is neither an event id such as 42-0, nor a time such as 14:03, '2025-06-30 14:03:20' "
        "or 2025-06-30T14:03:20.5+02:00, nor 'now'",
        text);
  }
  if (!time->offset_s) {
    if (Status known = require_local_zone(); !known) return tl::unexpected(known.error());
  }
  if (!time->has_date) {
    const std::tm today = parts_in_zone(static_cast<time_t>(now / 1000), time->offset_s);
    time->parts.tm_year = today.tm_year;
    time->parts.tm_mon = today.tm_mon;
    time->parts.tm_mday = today.tm_mday;
  }
  const std::set<time_t> instants = instants_of(*time);
  if (instants.empty()) return fail("the time '{}' does not exist", text);
  if (instants.size() > 1) {
    return fail("clocks showed '{}' twice: add its offset from UTC, such as +02:00", text);
  }
  return Moment{.kind = Moment::Kind::kTime,
                .time = static_cast<UnixMillis>(*instants.begin() * 1000 + time->millis)};
}

}  // namespace kvorum::maintenance::archive
