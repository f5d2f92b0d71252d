#include "client/registry/record.h"

#include <strings.h>

#include <algorithm>
#include <nlohmann/json.hpp>

namespace kvorum::client {

namespace {

using RecordJson = nlohmann::json;

// Null if it is so deep that writing it would recurse too far.
RecordJson parse_shallow(std::string_view text) {
  constexpr int kDepthMax = 24;
  bool is_shallow = true;
  const auto keeps = [&](int depth, RecordJson::parse_event_t, RecordJson&) {
    return is_shallow = is_shallow && depth <= kDepthMax;
  };
  RecordJson json = RecordJson::parse(text, keeps, false);
  return is_shallow ? std::move(json) : RecordJson();
}

const RecordJson& member_of(const RecordJson& object, const char* name) {
  static const RecordJson missing;
  const auto found = object.find(name);
  return found == object.end() ? missing : *found;
}

std::string_view text_in(const RecordJson& object, const char* name) {
  const RecordJson& member = member_of(object, name);
  return member.is_string() ? member.get_ref<const std::string&>() : std::string_view();
}

std::string json_text(const RecordJson& value) {
  return value.dump(-1, ' ', false, RecordJson::error_handler_t::replace);
}

// Spares most values the JSON parser. A name may have any letter case, and escapes.
bool may_name(const std::string& value, const char* member) {
  return strcasestr(value.c_str(), member) != nullptr || value.find("\\u") != std::string::npos;
}

// False unless a registration could have written the key.
bool read_registered_names(const RegistryLayout& layout, Record& record) {
  const std::string_view path = record.key.substr(record.prefix_bytes);
  const size_t slash = path.find('/');
  if (slash == std::string_view::npos) return false;
  const std::string_view rest = path.substr(slash + 1);
  const size_t mark = rest.find('@');
  const bool names_node = mark != std::string_view::npos;
  const std::string service = name_in_path(path.substr(0, slash));
  const std::string id = name_in_path(rest.substr(0, mark));
  const std::string node = names_node ? name_in_path(rest.substr(mark + 1)) : layout.common_node;
  if (id.empty() || (names_node && node.empty())) return false;
  if (layout.instance_key(service, id, node) != record.key) return false;
  record.service = record.keep(service);
  record.id = record.keep(id);
  if (names_node) record.node = record.keep(node);
  return true;
}

bool read_node(const RegistryLayout& layout, const RecordJson& json, Record& record) {
  const std::string name =
      name_in_path(record.key.substr(record.prefix_bytes + kNodesFolder.size()));
  if (name.empty() || layout.node_key(name) != record.key || !json.is_object()) return false;
  const RecordJson& own = member_of(json, "consul");
  record.node = record.keep(name);
  record.address = record.keep(text_in(own, "address"));
  record.id = record.keep(text_in(own, "id"));
  const RecordJson& port = member_of(own, "server_port");
  if (port.is_number_unsigned()) record.port = port.get<uint16_t>();
  record.caller_name = record.keep(text_in(own, "caller"));
  record.is_of_catalog =
      !record.address.empty() && member_of(own, "agent") != true && record.caller_name.empty();
  return true;
}

bool read_instance(const RegistryLayout& layout, const Record::Source& source, Record& record,
                   Endpoint& parsed) {
  const std::string_view path = record.key.substr(record.prefix_bytes);
  const auto endpoint = parse_endpoint(record.value);
  const auto name = InstanceName::of(path, source.field);
  if (!endpoint || !name) return false;
  if (source.holder == Record::Holder::kMember && !name->instance.empty()) return false;
  const bool has_address = endpoint->port != 0 || endpoint->kind != Endpoint::Kind::kName;
  if (!has_address && is_index(path)) return false;
  if (!check_instance(layout.rule, path, record.value, *endpoint)) return false;
  record.service = name->service;
  // The instance's name alone would not be unique on the node.
  record.id = std::string_view(record.place).substr(record.prefix_bytes);
  record.node = layout.common_node;
  record.address = record.keep(endpoint->host);
  record.port = endpoint->port;
  record.address_kind = endpoint->kind;
  parsed = *endpoint;
  return true;
}

// For a check of an instance that a Redis client has written. Many checks must not multiply a long
// key.
std::string check_id_prefix(const Record& record, size_t checks) {
  constexpr size_t kRepeatedBytesMax = 128 << 10;
  const bool is_short = record.id.size() * checks <= kRepeatedBytesMax;
  return fmt::format("service:{}:", is_short ? std::string(record.id) : label_for(record.id));
}

InstanceDetails read_details(Record& record) {
  constexpr std::string_view kTypes[] = {"http", "tcp", "ttl", "", "grpc", "script"};
  auto details = InstanceDetails::of(record.value);
  record.tags.reserve(details.tags.size());
  for (const std::string& tag : details.tags) record.tags.push_back(record.keep(tag));
  if (!details.meta.empty()) {
    RecordJson meta;
    for (const auto& [name, value] : details.meta) meta[name] = value;
    record.meta = record.keep(json_text(meta));
  }
  record.dns_ttl_s = details.ttl_s;
  record.priority = details.priority;
  record.weight = details.weight;
  record.warning_weight = details.warning_weight.value_or(details.weight);
  record.checks.reserve(details.checks.size());
  const std::string id_prefix = check_id_prefix(record, details.checks.size());
  for (const Check& check : details.checks) {
    const std::string_view id =
        record.is_registered
            ? record.keep(check.id)
            : std::string_view(record.other_texts.emplace_front(id_prefix + check.id));
    const std::string leaf = leaf_of(check);
    record.checks.push_back(
        {.id = id,
         .leaf = id.ends_with(leaf) ? id.substr(id.size() - leaf.size()) : record.keep(leaf),
         .name = record.keep(check.name),
         .notes = record.keep(check.notes),
         .type = kTypes[static_cast<size_t>(check.kind)],
         .ttl_ms = check.ttl_ms,
         .kind = check.kind,
         .initial = check.initial,
         .is_probe = check.is_probe(),
         .is_of_catalog = check.kind == Check::Kind::kExternal,
         .deregisters = check.deregister_after_ms != 0});
  }
  std::ranges::sort(record.checks, {}, &RecordCheck::id);
  return details;
}

void read_consul_members(const RecordJson& json, Record& record) {
  const RecordJson& own = member_of(json, "consul");
  if (const std::string_view host = text_in(json, "host"); record.is_instance() && !host.empty()) {
    record.address = record.keep(host);
  }
  if (record.meta.empty() && member_of(json, "meta").is_object()) record.meta = "{}";
  record.has_node_address = member_of(own, "node_address") == true;
  record.tag_override = member_of(own, "tag_override") == true;
  record.is_of_catalog |= member_of(own, "catalog") == true;
  record.is_of_agent = member_of(own, "agent") == true;
  if (const RecordJson& tagged = member_of(own, "tagged_addresses"); tagged.is_object()) {
    record.tagged_addresses = record.keep(json_text(tagged));
  }
  for (const RecordJson& object : member_of(json, "checks")) {
    const auto check = std::ranges::find(record.checks, text_in(object, "id"), &RecordCheck::id);
    if (check == record.checks.end()) continue;
    // An agent publishes the checks that it runs as external ones with a type.
    if (const std::string_view type = text_in(object, "type"); !type.empty()) {
      check->type = record.keep(type);
      check->is_of_catalog = false;
    }
    const RecordJson& definition = member_of(object, "definition");
    if (!definition.is_object()) continue;
    check->definition = record.keep(json_text(definition));
    if (!text_in(definition, "TCP").empty()) check->type = "tcp";
    if (!text_in(definition, "HTTP").empty()) check->type = "http";
  }
}

}  // namespace

CheckState RecordCheck::state() const {
  const Check check{.kind = kind, .initial = initial};
  if (stored == nullptr) return CheckState::of(check, std::nullopt);
  return CheckState::of(check, stored->value);
}

Record::Source Record::Source::of(const Change& change, size_t prefix_bytes) {
  Source source{change.item.first, prefix_bytes, change.value};
  if (change.item.second) {
    source.holder = change.is_member ? Holder::kMember : Holder::kField;
    (change.is_member ? source.value : source.field) = *change.item.second;
  }
  return source;
}

std::string Record::Source::place() const {
  if (holder != Holder::kMember) return subject_of(key, field);
  const auto endpoint = parse_endpoint(value);
  return subject_of(key, endpoint ? default_instance_name(*endpoint) : "");
}

std::unique_ptr<Record> Record::parse(const RegistryLayout& layout, const Source& source,
                                      Parsed* parsed) {
  const std::string_view path = source.key.substr(source.prefix_bytes);
  if (source.value.size() > record_bytes_max(path)) return nullptr;
  auto record = std::make_unique<Record>();
  record->place = source.place();
  record->place.shrink_to_fit();
  record->value = std::string(source.value);
  record->key = std::string_view(record->place).substr(0, source.key.size());
  record->prefix_bytes = static_cast<uint32_t>(source.prefix_bytes);
  record->holder = source.holder;
  const bool is_among_nodes = path.starts_with(kNodesFolder);
  Endpoint endpoint;
  if (!is_among_nodes && read_instance(layout, source, *record, endpoint)) {
    record->kind = Kind::kInstance;
  }
  const bool may_be_registered =
      source.holder == Holder::kString && source.value.starts_with('{') &&
      (is_among_nodes || (record->is_instance() && may_name(record->value, "consul")));
  const RecordJson json = may_be_registered ? parse_shallow(source.value) : RecordJson();
  if (is_among_nodes && read_node(layout, json, *record)) record->kind = Kind::kNode;
  if (record->kind == Kind::kOther) {
    if (!may_name(record->value, "checks") || !InstanceName::of(path, source.field)) return nullptr;
    read_details(*record);
    return record->checks.empty() ? nullptr : std::move(record);
  }
  const bool has_own = member_of(json, "consul").is_object();
  record->is_registered = record->is_node() || (has_own && read_registered_names(layout, *record));
  InstanceDetails details = read_details(*record);
  if (parsed != nullptr) *parsed = {std::move(endpoint), std::move(details)};
  if (has_own && record->is_registered) read_consul_members(json, *record);
  return record;
}

std::string_view Record::element() const {
  if (holder == Holder::kMember) return value;
  return std::string_view(place).substr(std::min(key.size() + 1, place.size()));
}

const RecordCheck* Record::check(std::string_view check_id) const {
  const auto found = std::ranges::lower_bound(checks, check_id, {}, &RecordCheck::id);
  return found == checks.end() || found->id != check_id ? nullptr : &*found;
}

std::string_view Record::keep(std::string_view text) {
  for (const std::string_view known : {std::string_view(place), std::string_view(value)}) {
    const size_t at = known.find(text);
    if (at != std::string_view::npos) return known.substr(at, text.size());
  }
  return other_texts.emplace_front(text);
}

}  // namespace kvorum::client
