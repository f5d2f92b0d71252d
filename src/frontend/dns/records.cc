#include "frontend/dns/records.h"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "frontend/dns/knot.h"

namespace kvorum::dns {

namespace {

constexpr size_t kLineBytesMax = 32'000;
constexpr size_t kTextPartBytesMax = 255;
constexpr std::pair<std::string_view, uint16_t> kRecordTypes[] = {
    {"a", KNOT_RRTYPE_A},     {"aaaa", KNOT_RRTYPE_AAAA}, {"cname", KNOT_RRTYPE_CNAME},
    {"txt", KNOT_RRTYPE_TXT}, {"mx", KNOT_RRTYPE_MX},     {"srv", KNOT_RRTYPE_SRV},
    {"ptr", KNOT_RRTYPE_PTR}, {"ns", KNOT_RRTYPE_NS},     {"caa", KNOT_RRTYPE_CAA},
    {"soa", KNOT_RRTYPE_SOA}};

std::string lower_case(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) {
    if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
  }
  return lower;
}

std::string_view trimmed(std::string_view text) {
  constexpr std::string_view kSpace = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(kSpace), text.size()));
  return text.substr(0, text.find_last_not_of(kSpace) + 1);
}

// The functions that return the data of a record return an empty string for malformed text.
std::string address_data(uint16_t type, std::string_view text) {
  const bool v4 = type == KNOT_RRTYPE_A;
  std::string data(v4 ? sizeof(in_addr) : sizeof(in6_addr), '\0');
  if (text.find('\0') != std::string_view::npos) return {};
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

std::string zone_file_data(std::string_view type, std::string_view text) {
  // The generic notation of RFC 3597 would let arbitrary bytes pass as names.
  if (text.find("\\#") != std::string_view::npos) return {};
  const std::string line = fmt::format(". {} {}\n", type, text);
  const auto scanner = std::make_unique_for_overwrite<zs_scanner_t>();
  const bool parsed = zs_init(scanner.get(), ".", KNOT_CLASS_IN, 0) == 0 &&
                      zs_set_input_string(scanner.get(), line.data(), line.size()) == 0 &&
                      zs_parse_record(scanner.get()) == 0 && scanner->state == ZS_STATE_DATA;
  std::string data(view_of(scanner->r_data, parsed ? scanner->r_data_length : 0));
  zs_deinit(scanner.get());
  return data;
}

std::string record_data(std::string_view type_name, uint16_t type, std::string_view line) {
  if (line.size() > kLineBytesMax) return {};
  if (type == KNOT_RRTYPE_A || type == KNOT_RRTYPE_AAAA) return address_data(type, line);
  if (type == KNOT_RRTYPE_TXT && !line.starts_with('"')) return plain_text_data(line);
  if (type == KNOT_RRTYPE_TXT || type == KNOT_RRTYPE_CAA) return zone_file_data(type_name, line);
  return zone_file_data(type_name, lower_case(line));
}

ParsedRecords parse_lines(std::string_view path, std::string_view value) {
  const size_t slash = path.rfind('/');
  if (slash == std::string_view::npos) return {{}, true};
  const std::string owner = wire_name(path.substr(0, slash));
  const std::string type_name = lower_case(path.substr(slash + 1));
  const auto* type =
      std::ranges::find_if(kRecordTypes, [&](const auto& row) { return row.first == type_name; });
  if (owner.empty() || type == std::end(kRecordTypes)) return {{}, true};
  ParsedRecords parsed;
  for (size_t at = 0; at < value.size();) {
    const size_t end = std::min(value.find('\n', at), value.size());
    const std::string_view line = trimmed(value.substr(at, end - at));
    at = end + 1;
    if (line.empty()) continue;
    std::string data = record_data(type_name, type->second, line);
    parsed.malformed |= data.empty();
    if (!data.empty()) parsed.records.push_back({owner, type->second, std::move(data)});
  }
  return parsed;
}

// A mistyped IP address must not pass as a host name.
bool is_host_name(std::string_view text) {
  return text.find_first_not_of("0123456789.") != std::string_view::npos &&
         lower_case(text).find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789.-_") ==
             std::string::npos;
}

ParsedRecords parse_instance(std::string_view domain, std::string_view service,
                             std::string_view instance, std::string_view value) {
  const std::string all = wire_name(fmt::format("{}.{}", service, domain));
  const std::string one = wire_name(fmt::format("{}.{}.{}", instance, service, domain));
  const std::string srv = wire_name(fmt::format("_{}._tcp.{}", service, domain));
  if (all.empty() || one.empty() || srv.empty()) return {{}, true};
  // With an escape or a wildcard, an instance could answer for another service.
  if (service.find_first_of("\\*") != std::string_view::npos || instance.ends_with('\\')) {
    return {{}, true};
  }
  const net::Address address =
      net::parse_address(value).value_or(net::Address{std::string(value), 0, {}});
  ParsedRecords parsed;
  std::string target = is_host_name(address.host) ? wire_name(address.host) : "";
  for (uint16_t type : std::array<uint16_t, 2>{KNOT_RRTYPE_A, KNOT_RRTYPE_AAAA}) {
    const std::string data = address_data(type, address.host);
    if (data.empty()) continue;
    parsed.records = {{all, type, data}, {one, type, data}};
    target = one;
  }
  if (address.port != 0 && !target.empty()) {
    parsed.records.push_back(
        {srv, KNOT_RRTYPE_SRV, wire_u16(1) + wire_u16(1) + wire_u16(address.port) + target});
  }
  parsed.malformed = parsed.records.empty();
  return parsed;
}

}  // namespace

ParsedRecords parse_records(const Settings& settings, std::string_view key, std::string_view field,
                            std::string_view value) {
  const std::string& records = settings.options.record_prefix;
  const std::string& services = settings.service_prefix;
  const bool is_service = key.starts_with(services);
  if (key.starts_with(records) && (!is_service || records.size() > services.size())) {
    return parse_lines(key.substr(records.size()), value);
  }
  if (!is_service) return {};
  const std::string_view path = key.substr(services.size());
  const size_t slash = path.find('/');
  const bool names_instance = slash != std::string_view::npos;
  if (names_instance && !field.empty()) return {{}, true};
  return parse_instance(settings.options.domain, path.substr(0, slash),
                        names_instance ? path.substr(slash + 1) : field, trimmed(value));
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
