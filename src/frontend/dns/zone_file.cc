#include "frontend/dns/zone_file.h"

#include <strings.h>

#include <array>
#include <utility>
#include <vector>

#include "base/file_text.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"
#include "frontend/dns/zone_generator.h"

namespace kvorum::dns {

namespace {

// Stands in for an unknown origin, so that its use shows in the result.
constexpr std::string_view kUnknownLabel = "no-origin-is-known";

bool lacks_origin(const std::string& name) {
  return name.find(kUnknownLabel) != std::string::npos;
}

bool is_directive(std::string_view entry, std::string_view name) {
  return entry.size() > name.size() && strncasecmp(entry.data(), name.data(), name.size()) == 0;
}

}  // namespace

bool ZoneRecord::has_name(std::string_view other) const {
  return wire_name(name) == wire_name(other);
}

bool ZoneFile::is_recognised(std::string_view start) {
  // The first entry may be the damaged one.
  constexpr int kEntriesMax = 8;
  start = without_byte_order_mark(start);
  ZoneScanner scanner("example.");
  for (int entries = 0; entries < kEntriesMax && !start.empty();) {
    EntryLines entry;
    while (!entry.add(take_line(start)) && !start.empty()) continue;
    if (without_blanks(entry.text()).empty()) continue;
    ++entries;
    for (const std::string_view name : {"$ORIGIN", "$TTL", "$INCLUDE", "$GENERATE"}) {
      if (is_directive(entry.text(), name)) return true;
    }
    if (const auto record = scanner.parse(entry.text()); record && *record) return true;
  }
  return false;
}

ZoneFile::ZoneFile(const std::string& origin, Visitor visit)
    : visit_(std::move(visit)),
      scanner_(std::make_unique<ZoneScanner>(origin.empty() ? std::string(kUnknownLabel) : origin)),
      has_origin_(!origin.empty()) {}

Status ZoneFile::add(std::string_view line) {
  if (++line_ == 1) line = without_byte_order_mark(line);
  if (!entry_.is_open()) entry_line_ = line_;
  if (entry_.text().size() + line.size() > kEntryBytesMax) {
    return fail("{}: the entry is longer than {} bytes; is a parenthesis not closed?", entry_line_,
                kEntryBytesMax);
  }
  if (!entry_.add(line)) return ok();
  const Status taken = take(std::exchange(entry_, {}).text());
  return taken ? ok() : fail("{}: {}", entry_line_, taken.error().message);
}

Status ZoneFile::end() const {
  if (entry_.is_open()) return fail("{}: a parenthesis is not closed", entry_line_);
  return ok();
}

Status ZoneFile::take(const std::string& entry) {
  constexpr std::string_view kGenerate = "$GENERATE";
  if (without_blanks(entry).empty()) return ok();
  if (is_directive(entry, kGenerate)) {
    // The last owner stays what it was.
    auto outer = std::exchange(scanner_, std::make_unique<ZoneScanner>(scanner_->origin()));
    Status generated = generate_entries(std::string_view(entry).substr(kGenerate.size()),
                                        [this](const std::string& each) { return parse(each); });
    scanner_ = std::move(outer);
    return generated;
  }
  if (is_directive(entry, "$INCLUDE")) {
    return scanner_->parse_include(entry).and_then([this](const ZoneScanner::Include& file) {
      return visit_.include(file.path, lacks_origin(file.origin) ? "" : file.origin);
    });
  }
  has_origin_ |= is_directive(entry, "$ORIGIN");
  return parse(entry);
}

Status ZoneFile::parse(const std::string& entry) {
  auto parsed = scanner_->parse(entry);
  if (!parsed) return tl::unexpected(parsed.error());
  if (!*parsed) return ok();
  Record& record = **parsed;
  knot_dname_to_lower(reinterpret_cast<uint8_t*>(record.owner.data()));
  std::string name = name_text(record.owner);
  // Some providers export the zone's name without its last dot in the SOA record.
  const std::string typed = entry.substr(0, entry.find_first_of(" \t"));
  if (record.type == KNOT_RRTYPE_SOA && typed.find('.') != std::string::npos &&
      !typed.ends_with('.') && !lacks_origin(typed) &&
      (lacks_origin(name) || record.owner == wire_name(typed + '.' + typed))) {
    doubled_zone_ = wire_name(typed + '.' + typed);
    return parse(typed + '.' + entry.substr(typed.size()));
  }
  if (!has_origin_ && record.type == KNOT_RRTYPE_SOA && !lacks_origin(name)) {
    scanner_ = std::make_unique<ZoneScanner>(name);
    has_origin_ = true;
    return parse(entry);
  }
  if (lacks_origin(name) || lacks_origin(record.data)) {
    return fail("the file does not say which zone its relative names belong to; add --origin");
  }
  if (!doubled_zone_.empty() &&
      (record.owner + record.data).find(doubled_zone_) != std::string::npos) {
    return fail("a whole name lacks its last dot, so the zone would be appended to it");
  }
  if (name.size() > 1) name.pop_back();
  std::array<char, 32> type{};
  knot_rrtype_to_string(record.type, type.data(), type.size());
  if (name_of_type(record.type).empty()) return visit_.record({std::move(name), type.data(), {}});
  return RecordLines().line_of(record.type, {}, record.data).and_then([&](std::string value) {
    return visit_.record({std::move(name), type.data(), std::move(value)});
  });
}

}  // namespace kvorum::dns
