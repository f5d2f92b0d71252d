#include "frontend/dns/zone_file.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/file_text.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"
#include "frontend/dns/zone_dialect.h"
#include "frontend/dns/zone_generator.h"

namespace kvorum::dns {

bool ZoneRecord::has_name(std::string_view other) const {
  return owner == wire_name(other);
}

bool ZoneRecord::is_soa() const {
  return type == KNOT_RRTYPE_SOA;
}

std::string ZoneRecord::name() const {
  return name_text(owner);
}

std::string ZoneRecord::key(std::string_view prefix) const {
  return record_key(prefix, owner, type);
}

bool ZoneFile::is_recognised(std::string_view start) {
  // The first entry may be the damaged one.
  constexpr int kEntriesMax = 8;
  start = without_byte_order_mark(start);
  ZoneFile zone("example", false, {[](const ZoneRecord&) { return ok(); }, {}});
  for (int entries = 0; entries < kEntriesMax && !start.empty();) {
    EntryLines entry;
    while (!entry.add(take_line(start)) && !start.empty()) continue;
    const std::vector<std::string_view> words = words_of_entry(entry.text());
    if (words.empty()) continue;
    ++entries;
    for (const std::string_view name : {"$ORIGIN", "$TTL", "$INCLUDE", "$GENERATE"}) {
      if (is_keyword(words.front(), name)) return true;
    }
    if (zone.parse(entry.text())) return true;
  }
  return false;
}

ZoneFile::ZoneFile(std::string_view origin, bool keeps_ttls, Visitor visit)
    : visit_(std::move(visit)),
      keeps_ttls_(keeps_ttls),
      at_{wire_name(origin)},
      has_invalid_origin_(!origin.empty() && at_.origin.empty()) {}

Status ZoneFile::add(std::string_view line) {
  ++at_.line;
  if (has_invalid_origin_) return fail("{}: the origin is not a domain name", at_.line);
  if (!entry_.is_open() && continued_.empty()) at_.entry_line = at_.line;
  if (entry_.text().size() + continued_.size() + line.size() > kEntryBytesMax) {
    return fail("{}: the entry is longer than {} bytes; is a parenthesis not closed?",
                at_.entry_line, kEntryBytesMax);
  }
  // Files that were joined have marks in the middle.
  if (!extend_entry(without_byte_order_mark(line))) return ok();
  const Status taken = take(std::exchange(entry_, {}).text());
  return taken ? ok() : fail("{}: {}", at_.entry_line, taken.error().message);
}

bool ZoneFile::extend_entry(std::string_view line) {
  // A parenthesis before the owner is no blank.
  if (!entry_.is_open() && continued_.empty() && line.starts_with('(')) {
    entry_.open();
    line.remove_prefix(std::min(line.find_first_not_of(kBlanks, 1), line.size()));
  }
  const std::string_view text = without_trailing_blanks(line);
  const bool within_string = !continued_.empty();
  continued_ += text;
  if (ends_with_escape(text)) {
    const char escaped =
        text.size() < line.size() && line[text.size()] != '\r' ? line[text.size()] : '\n';
    continued_ += fmt::format("{:03}", int{escaped});
    EntryLines trial;
    trial.add(std::string(within_string ? "\"" : "").append(text));
    if (escaped == '\n' && trial.is_quoted()) return false;
  }
  return entry_.add(std::exchange(continued_, {}));
}

Status ZoneFile::end() const {
  if (!continued_.empty()) return fail("{}: a string is not closed", at_.entry_line);
  if (entry_.is_open()) return fail("{}: a parenthesis is not closed", at_.entry_line);
  return ok();
}

Status ZoneFile::take(const std::string& entry) {
  if (without_blanks(entry).empty()) return ok();
  if (!entry.starts_with('$')) return parse(entry);
  const std::vector<std::string_view> words = words_of_entry(entry);
  const std::string_view directive = words.front();
  if (is_keyword(directive, "$INCLUDE")) return include(Words(words).subspan(1));
  if (is_keyword(directive, "$GENERATE")) {
    std::string owner = at_.owner;
    Status generated = generate_entries(std::string_view(entry).substr(directive.size()),
                                        [this](const std::string& each) { return parse(each); });
    at_.owner = std::move(owner);
    return generated;
  }
  if (is_keyword(directive, "$ORIGIN")) {
    if (words.size() != 2) return fail("$ORIGIN needs one name");
    if (at_.origin.empty() && !unquoted(words[1]).ends_with('.')) {
      return fail("the first $ORIGIN is relative; end it with a dot, or add --origin");
    }
    return read_zone_name(words[1], at_.origin).map([this](std::string name) {
      at_.origin = std::move(name);
    });
  }
  if (is_keyword(directive, "$TTL")) {
    default_ttl_ = words.size() == 2 ? read_zone_seconds(words[1]) : std::nullopt;
    return default_ttl_ ? ok() : fail("$TTL needs a time such as 3600 or 1h");
  }
  if (is_keyword(directive, "$DATE")) return ok();
  return fail("the directive is not $ORIGIN, $TTL, $INCLUDE or $GENERATE");
}

Status ZoneFile::include(Words arguments) {
  if (arguments.empty() || arguments.size() > 2) {
    return fail("$INCLUDE needs the name of a file, and perhaps an origin");
  }
  const Result<std::string> origin =
      arguments.size() == 2 ? read_zone_name(arguments[1], at_.origin) : at_.origin;
  if (!origin) return tl::unexpected(origin.error());
  Position outer = std::exchange(at_, Position{*origin, at_.owner});
  Status read = visit_.include(std::string(unquoted(arguments[0])), *this);
  at_ = std::move(outer);
  return read;
}

//   entry = [owner] blank {ttl | class} type data
Status ZoneFile::parse(const std::string& entry) {
  std::vector<std::string_view> words = words_of_entry(entry);
  const bool has_owner = !words.empty() && words.front().data() == entry.data();
  std::optional<uint32_t> ttl;
  size_t next = has_owner ? 1 : 0;
  for (; next < words.size(); ++next) {
    if (is_keyword(words[next], "IN") || is_keyword(words[next], "CLASS1")) continue;
    if (ttl) break;
    ttl = read_zone_seconds(words[next]);
    if (!ttl) break;
  }
  // A string may touch the type.
  if (const size_t quote = next < words.size() ? words[next].find('"') : std::string::npos;
      quote != std::string::npos) {
    words.insert(words.begin() + static_cast<ptrdiff_t>(next), words[next].substr(0, quote));
    words[next + 1].remove_prefix(quote);
  }
  const auto type = next < words.size() ? read_zone_type(words[next]) : std::nullopt;
  if (!type) return fail("word {} must be a TTL, the class IN, or a type of record", next + 1);
  if (Status set = has_owner ? set_owner(words.front(), *type) : ok(); !set) return set;
  if (at_.owner.empty()) return fail("the first record has no name; remove the blanks before it");
  auto read = read_zone_data(scanner_, *type, Words(words).subspan(next + 1), at_.origin);
  if (!read) return tl::unexpected(read.error());
  ttl = choose_ttl(ttl, *type, *read);
  ZoneRecord record{at_.owner, *type};
  if (!doubled_zone_.empty() && (at_.owner + *read).find(doubled_zone_) != std::string::npos) {
    return fail("a whole name lacks its last dot, so the zone would be appended to it");
  }
  if (!make_canonical(*type, *read) || !data_text(*type, *read)) {
    return fail("the record's data do not fit its type");
  }
  Result<std::string> line = lines_.line_of(*type, ttl, std::move(*read));
  if (line) {
    record.value = std::move(*line);
  } else {
    record.problem = line.error().message;
  }
  return visit_.record(record);
}

Status ZoneFile::set_owner(std::string_view word, uint16_t type) {
  std::string typed(word);
  // Some providers export the zone's name without its last dot in the SOA record.
  if (type == KNOT_RRTYPE_SOA && typed.find('.') != std::string::npos && !typed.ends_with('.') &&
      (at_.origin.empty() || at_.origin == wire_name(typed))) {
    typed += '.';
    doubled_zone_ = wire_name(typed + typed);
  }
  return read_zone_name(typed, at_.origin).map([&](std::string name) {
    at_.owner = std::move(name);
    if (type == KNOT_RRTYPE_SOA && at_.origin.empty()) at_.origin = at_.owner;
  });
}

// $TTL (RFC 2308 4), or else the last TTL (RFC 1035 5.1), or else the last number of the SOA.
std::optional<uint32_t> ZoneFile::choose_ttl(std::optional<uint32_t> own, uint16_t type,
                                             std::string_view data) {
  if (!keeps_ttls_) return std::nullopt;
  if (own) return last_ttl_ = own;
  if (!default_ttl_ && !last_ttl_ && type == KNOT_RRTYPE_SOA && data.size() > sizeof(uint32_t)) {
    default_ttl_ = knot_wire_read_u32(octets_of(data) + data.size() - sizeof(uint32_t));
  }
  return default_ttl_ ? default_ttl_ : last_ttl_;
}

}  // namespace kvorum::dns
