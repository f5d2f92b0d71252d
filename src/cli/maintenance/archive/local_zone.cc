#include "cli/maintenance/archive/local_zone.h"

#include <regex.h>

#include <cstdlib>
#include <filesystem>
#include <string>

#include "base/check.h"
#include "cli/printing.h"
#include "config/read_file.h"

namespace kvorum::maintenance::archive {
namespace {

constexpr const char* kMachineZone = "/etc/localtime";

bool zone_matches(const std::string& zone, const std::string& pattern) {
  regex_t compiled;
  const int error = regcomp(&compiled, ("^" + pattern + "$").c_str(), REG_EXTENDED | REG_NOSUB);
  CHECK(error == 0, "a pattern for time zones is malformed");
  const bool matches = regexec(&compiled, zone.c_str(), 0, nullptr, 0) == 0;
  regfree(&compiled);
  return matches;
}

// For these names, the C library's fallback is right.
bool names_utc(const std::string& zone) {
  return zone_matches(zone, "(.*/zoneinfo/)?(Etc/)?(UTC|utc|UCT|GMT|Universal|Zulu|Z)");
}

// POSIX: std offset (dst offset? ("," change "," change)?)?, as in CET-1CEST,M3.5.0,M10.5.0/3.
bool is_zone_rule(const std::string& zone) {
  const std::string name = "([A-Za-z]{3,}|<[A-Za-z0-9+-]{3,}>)";
  const std::string minutes = "(:[0-5]?[0-9]){0,2}";
  const std::string offset = "[+-]?([01]?[0-9]|2[0-4])" + minutes;
  const std::string change =
      ",(J?[0-9]{1,3}|M(0?[1-9]|1[0-2])[.][1-5][.][0-6])(/[+-]?[0-9]{1,3}" + minutes + ")?";
  return zone_matches(zone, fmt::format("{0}{1}({0}({1})?({2}{2})?)?", name, offset, change));
}

// The fifth byte is the format's version. All but the first end with a line of text.
bool is_zone_file(const std::filesystem::path& path) {
  if (std::error_code error; !std::filesystem::is_regular_file(path, error)) return false;
  const std::string bytes = config::read_file(path).value_or("");
  return bytes.size() > 4 && bytes.starts_with("TZif") && (bytes[4] == 0 || bytes.ends_with('\n'));
}

tl::unexpected<Error> unknown_zone(const std::string& zone, std::string_view source) {
  return fail(
      "the time zone '{}' in {} is unknown: correct the name, install tzdata, or add the offset "
      "from UTC to the time, such as +02:00 or Z",
      cli::printable(zone), source);
}

// A machine without the file runs on UTC.
Status require_machine_zone() {
  std::error_code error;
  if (!std::filesystem::exists(std::filesystem::symlink_status(kMachineZone, error))) return ok();
  const std::string target = std::filesystem::read_symlink(kMachineZone, error);
  if (is_zone_file(kMachineZone) || names_utc(target)) return ok();
  return unknown_zone(error ? "localtime" : target, kMachineZone);
}

}  // namespace

Status require_local_zone() {
  const char* const variable = std::getenv("TZ");
  std::string zone = variable == nullptr ? kMachineZone : variable;
  if (zone.starts_with(':')) zone.erase(0, 1);
  if (zone == kMachineZone) return require_machine_zone();
  if (zone.empty() || names_utc(zone) || is_zone_rule(zone)) return ok();
  const char* folder = std::getenv("TZDIR");
  if (folder == nullptr || *folder == 0) folder = "/usr/share/zoneinfo";
  // An absolute path replaces the folder.
  return is_zone_file(std::filesystem::path(folder) / zone) ? ok() : unknown_zone(zone, "TZ");
}

}  // namespace kvorum::maintenance::archive
