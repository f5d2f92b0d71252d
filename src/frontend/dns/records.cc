#include "frontend/dns/records.h"

#include <algorithm>
#include <utility>

#include "client/instance.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/service_records.h"

namespace kvorum::dns {

std::string_view origin_of(const Settings& settings, std::string_view owner, uint16_t type) {
  if (type == KNOT_RRTYPE_SOA) return owner;
  for (; !owner.empty(); owner = parent_of(owner)) {
    if (std::ranges::count(settings.zones, owner) > 0) return owner;
  }
  return {};
}

ParsedRecords RecordParser::parse(std::string_view key, std::string_view value) {
  return parse_lines(key.substr(settings_.options.record_prefix.size()), value);
}

ParsedRecords RecordParser::parse(const client::Change& change) {
  const std::string& key = change.item.first;
  const std::optional<Settings::Place> place = settings_.place_of(key);
  if (!place) return {};
  if (change.kind == client::Change::Kind::kSet && !change.withheld) {
    if (!place->is_service) return parse_lines(place->path, change.value);
    return parse_instance(settings_, change, key.size() - place->path.size());
  }
  if (place->is_service && client::is_index(place->path)) return {};
  if (change.withheld) return {{}, "is too large"};
  if (change.kind != client::Change::Kind::kOther) return {};
  return {{}, "is not a string, a hash or a set"};
}

std::optional<RecordParser::State> RecordParser::state_of(std::string_view key) const {
  const std::optional<Settings::Place> place = settings_.place_of(key);
  if (!place || !place->is_service) return std::nullopt;
  const std::optional<client::HealthPath> path = client::HealthPath::parse(place->path);
  if (!path) return std::nullopt;
  return State{key.substr(0, key.size() - place->path.size()), *path};
}

std::string RecordParser::group_of(std::string_view key) const {
  if (const std::optional<State> state = state_of(key)) {
    const std::string_view subject = state->path.subject;
    return std::string(state->prefix).append(subject.substr(0, subject.find('/')));
  }
  const std::optional<Settings::Place> place = settings_.place_of(key);
  if (!place || !place->is_service) return std::string(key);
  return std::string(key.substr(0, key.find('/', key.size() - place->path.size())));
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
  const std::optional<uint16_t> type = type_named(path.substr(slash + 1));
  if (!type) return {{}, "has a type of record that kvorum does not serve"};
  return lines_.parse(owner, *type, origin_of(settings_, owner, *type), value);
}

std::string record_key(std::string_view prefix, std::string_view owner, uint16_t type) {
  std::string name = name_text(owner);
  if (name.size() > 1) name.pop_back();
  return fmt::format("{}{}/{}", prefix, name, name_of_type(type));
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

std::string text_data(std::string_view text) {
  constexpr size_t kStringBytesMax = 255;
  std::string data;
  for (size_t at = 0; at == 0 || at < text.size(); at += kStringBytesMax) {
    const std::string_view part = text.substr(at, kStringBytesMax);
    data.append(1, static_cast<char>(part.size())).append(part);
  }
  return data;
}

std::string_view target_of(uint16_t type, std::string_view data) {
  if (type == KNOT_RRTYPE_SRV) return data.substr(3 * sizeof(uint16_t));
  if (type == KNOT_RRTYPE_MX) return data.substr(sizeof(uint16_t));
  return type == KNOT_RRTYPE_NS ? data : std::string_view();
}

}  // namespace kvorum::dns
