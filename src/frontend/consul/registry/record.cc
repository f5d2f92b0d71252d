#include "frontend/consul/registry/record.h"

#include <algorithm>

#include "client/instance.h"
#include "frontend/consul/json.h"
#include "frontend/http/request_text.h"

namespace kvorum::consul::registry {

namespace {

std::string escaped(std::string_view name) {
  std::string text;
  for (const char c : name) {
    if (c == '%' || c == '/' || c == '@' || (c == '_' && text.empty())) {
      text += fmt::format("%{:02X}", static_cast<int>(c));
    } else {
      text += c;
    }
  }
  return text;
}

std::string unescaped(std::string_view text) {
  return http::decode_escapes(text, '+').value_or("");
}

// False unless a registration could have written the key.
bool read_registered_names(const Config& config, Record& record) {
  std::string_view rest = record.key.substr(record.prefix_bytes);
  const std::string service = unescaped(http::take_until(rest, '/'));
  const std::string id = unescaped(http::take_until(rest, '@'));
  const std::string node = rest.empty() ? config.consul.node_name : unescaped(rest);
  if (id.empty() || instance_key(config, service, id, node) != record.key) return false;
  record.service = record.keep(service);
  record.id = record.keep(id);
  if (!rest.empty()) record.node = record.keep(node);
  return true;
}

bool read_instance(const Config& config, const Record::Source& source, Record& record) {
  using enum client::Endpoint::Kind;
  const std::string_view path = record.key.substr(record.prefix_bytes);
  const auto endpoint = client::parse_endpoint(record.value);
  const auto name = client::InstanceName::of(path, source.field);
  if (!endpoint || !name) return false;
  if (source.holder == Record::Holder::kMember && !name->instance.empty()) return false;
  if (endpoint->port == 0 && endpoint->kind == kName && client::is_index(path)) return false;
  const InstanceRule rule = config.services.instances;
  if (!client::check_instance(rule, path, source.field, record.value, *endpoint)) return false;
  record.service = name->service;
  // The instance's name alone would not be unique on the node.
  record.id = std::string_view(record.place).substr(record.prefix_bytes);
  record.node = config.consul.node_name;
  record.address = record.keep(endpoint->host);
  record.port = endpoint->port;
  if (endpoint->kind != kName) record.ip_version = endpoint->kind == kIpv4 ? 4 : 6;
  return true;
}

void read_details(Record& record) {
  constexpr std::string_view kTypes[] = {"http", "tcp", "ttl", "", "grpc", "script"};
  const auto details = client::InstanceDetails::of(record.value);
  record.tags.reserve(details.tags.size());
  for (const std::string& tag : details.tags) record.tags.push_back(record.keep(tag));
  if (!details.meta.empty()) {
    Json meta;
    for (const auto& [name, value] : details.meta) meta[name] = value;
    record.meta = record.keep(text_of(meta));
  }
  record.weight = details.weight;
  record.warning_weight = details.warning_weight.value_or(details.weight);
  for (const client::Check& check : details.checks) {
    const std::string id =
        record.is_registered ? check.id : fmt::format("service:{}:{}", record.id, check.id);
    record.checks.push_back({.id = record.keep(id),
                             .leaf = record.keep(client::leaf_of(check)),
                             .name = record.keep(check.name),
                             .notes = record.keep(check.notes),
                             .type = kTypes[static_cast<size_t>(check.kind)],
                             .ttl_ms = check.ttl_ms,
                             .kind = check.kind,
                             .initial = check.initial});
  }
  std::ranges::sort(record.checks, {}, &RecordCheck::id);
}

void read_consul_members(const Fields& all, const Fields& own, Record& record) {
  const std::string address = record.is_node() ? own.text("address") : all.text("host");
  if (!address.empty()) record.address = record.keep(address);
  if (record.is_node()) record.id = record.keep(own.text("id"));
  record.has_node_address = own.flag("NodeAddress");
  record.tag_override = own.flag("TagOverride");
  if (record.has_node_address || own.flag("catalog")) record.ip_version = 0;
  if (const Json* tagged = own.find("TaggedAddresses"); tagged != nullptr && tagged->is_object()) {
    record.tagged_addresses = record.keep(text_of(*tagged));
  }
  const Json* checks = all.find("checks");
  if (checks == nullptr) return;
  std::string ignored;
  for (const Json& object : *checks) {
    const Fields fields(object, ignored);
    const Json* definition = fields.find("definition");
    if (definition == nullptr || !definition->is_object()) continue;
    const auto check = std::ranges::find(record.checks, fields.text("id"), &RecordCheck::id);
    if (check == record.checks.end()) continue;
    check->definition = record.keep(text_of(*definition));
    const Fields target(*definition, ignored);
    if (!target.text("TCP").empty()) check->type = "tcp";
    if (!target.text("HTTP").empty()) check->type = "http";
  }
}

}  // namespace

std::string instance_key(const Config& config, std::string_view service, std::string_view id,
                         std::string_view node) {
  std::string key = config.services.prefix + escaped(service) + '/' + escaped(id);
  if (node != config.consul.node_name) key.append(1, '@').append(escaped(node));
  return key;
}

std::string node_key(const Config& config, std::string_view node) {
  return fmt::format("{}{}{}", config.services.prefix, client::kNodesFolder, escaped(node));
}

std::string state_key(std::string_view place, size_t prefix_bytes, std::string_view leaf) {
  return std::string(place.substr(0, prefix_bytes)) +
         client::HealthPath{place.substr(prefix_bytes), leaf}.text();
}

client::CheckState RecordCheck::state() const {
  const client::Check check{.kind = kind, .initial = initial};
  if (stored == nullptr) return client::CheckState::of(check, std::nullopt);
  return client::CheckState::of(check, stored->value);
}

std::string Record::Source::place() const {
  if (holder != Holder::kMember) return client::subject_of(key, field);
  const auto endpoint = client::parse_endpoint(value);
  return client::subject_of(key, endpoint ? client::default_instance_name(*endpoint) : "");
}

std::unique_ptr<Record> Record::parse(const Config& config, const Source& source) {
  if (source.value.size() > client::kInstanceBytesMax) return nullptr;
  auto record = std::make_unique<Record>();
  record->place = source.place();
  record->value = source.value;
  record->key = std::string_view(record->place).substr(0, source.key.size());
  record->prefix_bytes = source.prefix_bytes;
  record->holder = source.holder;
  const bool is_object = source.holder == Holder::kString && source.value.starts_with('{');
  const std::string_view path = source.key.substr(source.prefix_bytes);
  if (path.starts_with(client::kNodesFolder)) {
    record->node = record->keep(unescaped(path.substr(client::kNodesFolder.size())));
    if (record->node.empty() || node_key(config, record->node) != source.key) return nullptr;
  } else if (!read_instance(config, source, *record)) {
    return nullptr;
  }
  const Json json = is_object ? parse_json(source.value).value_or(Json()) : Json();
  if (record->is_node() && !json.is_object()) return nullptr;
  const auto own = json.find("consul");
  const bool has_own = own != json.end() && own->is_object();
  record->is_registered = record->is_node() || (has_own && read_registered_names(config, *record));
  read_details(*record);
  if (has_own && record->is_registered) {
    std::string ignored;
    read_consul_members(Fields(json, ignored), Fields(*own, ignored), *record);
  }
  return record;
}

bool Record::is_passing() const {
  return maintenance == nullptr && std::ranges::all_of(checks, [](const RecordCheck& each) {
           return each.state().health == client::Health::kPassing;
         });
}

const RecordCheck* Record::check(std::string_view check_id) const {
  const auto found = std::ranges::find(checks, check_id, &RecordCheck::id);
  return found == checks.end() ? nullptr : &*found;
}

std::string_view Record::keep(std::string_view text) {
  for (const std::string_view known : {std::string_view(place), std::string_view(value)}) {
    const size_t at = known.find(text);
    if (at != std::string_view::npos) return known.substr(at, text.size());
  }
  return other_texts.emplace_front(text);
}

}  // namespace kvorum::consul::registry
