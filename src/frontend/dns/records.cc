#include "frontend/dns/records.h"

#include <arpa/inet.h>

#include <algorithm>
#include <utility>

#include "base/file_text.h"
#include "client/instance.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/service_records.h"

namespace kvorum::dns {

namespace {

constexpr size_t kEntryBytesMax = 32'000;
constexpr size_t kRecordsPerValueMax = 65'535;
constexpr size_t kTextPartBytesMax = 255;

struct RecordType {
  std::string_view name;
  uint16_t type;
  bool keeps_case = false;
};
constexpr RecordType kRecordTypes[] = {
    {"A", KNOT_RRTYPE_A},           {"AAAA", KNOT_RRTYPE_AAAA},
    {"CNAME", KNOT_RRTYPE_CNAME},   {"TXT", KNOT_RRTYPE_TXT, true},
    {"MX", KNOT_RRTYPE_MX},         {"SRV", KNOT_RRTYPE_SRV},
    {"PTR", KNOT_RRTYPE_PTR},       {"NS", KNOT_RRTYPE_NS},
    {"CAA", KNOT_RRTYPE_CAA, true}, {"SOA", KNOT_RRTYPE_SOA},
    {"DS", KNOT_RRTYPE_DS},         {"SSHFP", KNOT_RRTYPE_SSHFP},
    {"TLSA", KNOT_RRTYPE_TLSA},     {"NAPTR", KNOT_RRTYPE_NAPTR, true}};

std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return lower;
}

const RecordType* find_type(std::string_view name) {
  const auto same = [](char capital, char c) { return c == capital || c == capital - 'A' + 'a'; };
  const auto* found = std::ranges::find_if(kRecordTypes, [&](const RecordType& row) {
    return std::ranges::equal(row.name, name, same);
  });
  return found == std::end(kRecordTypes) ? nullptr : found;
}

// Empty unless the line is only an address. That is the usual case, and needs no scanner.
std::string address_data(uint16_t type, std::string_view text) {
  const bool v4 = type == KNOT_RRTYPE_A;
  if ((!v4 && type != KNOT_RRTYPE_AAAA) || text.find('\0') != std::string_view::npos) return {};
  std::string data(v4 ? sizeof(in_addr) : sizeof(in6_addr), '\0');
  if (inet_pton(v4 ? AF_INET : AF_INET6, std::string(text).c_str(), data.data()) != 1) return {};
  return data;
}

std::string plain_text_data(std::string_view text) {
  std::string data;
  for (size_t at = 0; at < text.size(); at += kTextPartBytesMax) {
    const std::string_view part = text.substr(at, kTextPartBytesMax);
    data.append(1, static_cast<char>(part.size())).append(part);
  }
  return data;
}

// Whether quoted text follows, perhaps after a parenthesis and comments.
bool begins_with_quote(std::string_view text) {
  constexpr int kLinesMax = 16;
  for (int lines = 0; !text.empty() && lines < kLinesMax; ++lines) {
    const std::string_view line = take_line(text);
    const size_t first = line.find_first_not_of(" \t\r(");
    if (first != std::string_view::npos && line[first] != ';') return line[first] == '"';
  }
  return false;
}

// What `@` stands for. Empty if that is unknown.
std::string origin_of(const Settings& settings, std::string_view owner, uint16_t type) {
  if (type == KNOT_RRTYPE_SOA) return name_text(owner);
  for (; !owner.empty(); owner = parent_of(owner)) {
    if (std::ranges::count(settings.zones, owner) > 0) return name_text(owner);
  }
  return {};
}

}  // namespace

ParsedRecords RecordParser::parse(std::string_view key, std::string_view field,
                                  std::string_view value) {
  const std::optional<Settings::Place> place = settings_.place_of(key);
  if (!place) return {};
  if (!place->is_service) return parse_lines(place->path, value);
  return parse_instance(settings_, place->path, field, value);
}

ParsedRecords RecordParser::parse(const client::Change& change) {
  const auto& [key, field] = change.item;
  if (change.kind == client::Change::Kind::kSet && !change.withheld) {
    return parse(key, field.value_or(""), change.value);
  }
  const std::optional<Settings::Place> place = settings_.place_of(key);
  if (!place || (place->is_service && client::is_index(place->path))) return {};
  if (change.withheld) return {{}, "is too large"};
  if (change.kind != client::Change::Kind::kOther) return {};
  return {{}, "is not a string, a hash or a set"};
}

std::string_view RecordParser::group_of(std::string_view key) const {
  const std::optional<Settings::Place> place = settings_.place_of(key);
  if (!place || !place->is_service) return key;
  return key.substr(0, key.find('/', key.size() - place->path.size()));
}

std::vector<std::string> RecordParser::names_of(std::string_view group) const {
  const std::optional<Settings::Place> place = settings_.place_of(group);
  if (!place) return {};
  if (!place->is_service) return {wire_name(place->path.substr(0, place->path.rfind('/')))};
  const Result<ServiceNames> names = ServiceNames::of(place->path, settings_.options.domain);
  if (!names) return {};
  return {names->addresses, names->ports};
}

ParsedRecords RecordParser::parse_lines(std::string_view path, std::string_view value) {
  const size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) return {{}, "does not end with a type such as /A"};
  const std::string owner = wire_name(path.substr(0, slash));
  if (owner.empty()) return {{}, "has an invalid domain name"};
  const RecordType* type = find_type(path.substr(slash + 1));
  if (type == nullptr) return {{}, "has a type of record that kvorum does not serve"};
  ParsedRecords parsed;
  size_t number = 0;
  const auto next_data = [&]() -> Result<std::string> {
    const bool is_plain_text = type->type == KNOT_RRTYPE_TXT && !begins_with_quote(value);
    const std::string_view line = without_blanks(take_line(value));
    if (line.size() > kEntryBytesMax) return fail("it is longer than {} bytes", kEntryBytesMax);
    if (is_plain_text || line.empty()) return plain_text_data(line);
    if (std::string data = address_data(type->type, line); !data.empty()) return data;
    const std::string origin = origin_of(settings_, owner, type->type);
    EntryLines entry;
    for (entry.add(line, origin); entry.is_open() && !value.empty(); ++number) {
      entry.add(take_line(value), origin);
    }
    if (entry.is_open()) return fail("a parenthesis is not closed");
    if (entry.has_at() && origin.empty()) return fail("@ needs its zone in dns.zones");
    return parse_entry(type->name, type->type,
                       type->keeps_case ? entry.text() : lower_case(entry.text()));
  };
  for (value = without_byte_order_mark(value); !value.empty();) {
    if (parsed.records.size() == kRecordsPerValueMax) {
      return {{}, fmt::format("has more than {} records", kRecordsPerValueMax)};
    }
    const size_t first_line = ++number;
    Result<std::string> data = next_data();
    if (data && !data->empty()) parsed.records.push_back({owner, type->type, std::move(*data)});
    if (data || !parsed.problem.empty()) continue;
    parsed.problem = fmt::format("has no valid {} record in line {}: {}", type->name, first_line,
                                 data.error().message);
  }
  return parsed;
}

// Empty for a comment.
Result<std::string> RecordParser::parse_entry(std::string_view type_name, uint16_t type,
                                              const std::string& entry) {
  if (without_blanks(entry).empty()) return std::string();
  if (entry.size() > kEntryBytesMax) return fail("it is longer than {} bytes", kEntryBytesMax);
  // The generic notation of RFC 3597 would let arbitrary bytes pass as names.
  if (without_blanks(entry).starts_with("\\#")) return fail("the notation \\# is not supported");
  auto record = scanner_.parse(fmt::format(". {} {}", type_name, entry));
  if (!record) return tl::unexpected(record.error());
  if (!*record || (*record)->type != type) return fail("it is incomplete");
  return std::move((*record)->data);
}

std::string_view name_of_type(uint16_t type) {
  const auto* found = std::ranges::find(kRecordTypes, type, &RecordType::type);
  return found == std::end(kRecordTypes) ? std::string_view() : found->name;
}

std::string name_text(std::string_view name) {
  knot_dname_txt_storage_t text;
  return knot_dname_to_str(text, octets_of(name), sizeof text) != nullptr ? text : "";
}

bool is_at_or_below(std::string_view name, std::string_view ancestor) {
  while (name.size() > ancestor.size()) name = parent_of(name);
  return name == ancestor;
}

std::string wire_name(std::string_view text) {
  knot_dname_storage_t name;
  if (text.find('\0') != std::string_view::npos ||
      knot_dname_from_str(name, std::string(text).c_str(), sizeof name) == nullptr) {
    return {};
  }
  knot_dname_to_lower(name);
  return std::string(view_of(name, knot_dname_size(name)));
}

std::string wire_u16(uint16_t number) {
  return {static_cast<char>(number >> 8), static_cast<char>(number)};
}

std::string wire_u32(uint32_t number) {
  return wire_u16(static_cast<uint16_t>(number >> 16)) + wire_u16(static_cast<uint16_t>(number));
}

std::string_view target_of(uint16_t type, std::string_view data) {
  if (type == KNOT_RRTYPE_SRV) return data.substr(3 * sizeof(uint16_t));
  if (type == KNOT_RRTYPE_MX) return data.substr(sizeof(uint16_t));
  return type == KNOT_RRTYPE_NS ? data : std::string_view();
}

}  // namespace kvorum::dns
