#include "client/registry/reader.h"

#include <algorithm>
#include <utility>

namespace kvorum::client {

namespace {

// They show whether the caller's rules cover the states of nodes, and keep the request short.
constexpr size_t kSilentKeysMax = 100;

const RecordCheck& worst_check(const Record& record) {
  return *std::ranges::max_element(record.checks, {},
                                   [](const RecordCheck& check) { return check.state().health; });
}

std::string failure_of_node(const Record& node) {
  if (node.maintenance != nullptr) return fmt::format("the node {} is in maintenance", node.node);
  return fmt::format("the check {} of the node {} is {}", worst_check(node).id, node.node,
                     name_of(node.own_health));
}

}  // namespace

std::string RegistryReader::nodes_prefix() const {
  return model_.layout().prefix + std::string(kNodesFolder);
}

std::string RegistryReader::node_states_prefix() const {
  return fmt::format("{}{}{}", model_.layout().prefix, kHealthFolder, kNodesFolder);
}

void RegistryReader::keep(const std::string& key, std::string value) {
  model_.apply({.kind = Change::Kind::kSet, .item = {key, {}}, .value = std::move(value)});
}

std::vector<const Record*> RegistryReader::silent_nodes() const {
  std::vector<const Record*> nodes;
  for (const Record* record : model_.failing()) {
    if (record->is_node() && model_.leaves_in(record->key_of("")).empty()) nodes.push_back(record);
  }
  return nodes;
}

std::vector<std::string> RegistryReader::silent_node_keys() const {
  std::vector<std::string> keys;
  for (const Record* node : silent_nodes()) {
    if (keys.size() < kSilentKeysMax) keys.push_back(node->key_of(kMaintenanceLeaf));
  }
  return keys;
}

void RegistryReader::forget_silent_nodes() {
  for (const Record* node : silent_nodes()) {
    model_.apply({.kind = Change::Kind::kRemove, .item = {std::string(node->key), {}}});
  }
}

std::optional<JudgedInstance> RegistryReader::judge(const Item& item, const std::string& value,
                                                    bool is_member) const {
  const auto& [key, element] = item;
  for (const std::string& prefix : model_.prefixes()) {
    if (!key.starts_with(prefix)) continue;
    if (std::string_view(key).substr(prefix.size()).starts_with(kHealthFolder)) break;
    Record::Source source{key, prefix.size(), value};
    if (element) source.holder = is_member ? Record::Holder::kMember : Record::Holder::kField;
    if (element && !is_member) source.field = *element;
    Record::Parsed parsed;
    const std::unique_ptr<Record> record = Record::parse(model_.layout(), source, &parsed);
    if (record == nullptr || !record->is_instance()) break;
    model_.find_states(*record);
    return describe(*record, std::move(parsed));
  }
  return std::nullopt;
}

JudgedInstance RegistryReader::describe(const Record& record, Record::Parsed parsed) const {
  const bool is_field = record.holder == Record::Holder::kField;
  const InstanceName name =
      InstanceName::of(record.key.substr(record.prefix_bytes), is_field ? record.element() : "")
          .value();
  JudgedInstance instance;
  instance.endpoint = std::move(parsed.endpoint);
  instance.service = name.service;
  instance.name =
      name.instance.empty() ? default_instance_name(instance.endpoint) : std::string(name.instance);
  if (record.is_registered) {
    instance.id = record.id;
    instance.node = record.node;
  }
  instance.states = record.key_of("");
  instance.details = std::move(parsed.details);
  instance.health = model_.health_of(record);
  if (instance.health > record.own_health) {
    instance.node_failure = failure_of_node(*model_.node(record.node)->record);
  } else if (instance.health != Health::kPassing && record.maintenance == nullptr) {
    const std::string_view leaf = worst_check(record).leaf;
    const Check& check = *std::ranges::find(instance.details.checks, leaf, leaf_of);
    instance.failing_check =
        Check{.kind = check.kind, .id = check.id, .name = check.name, .initial = check.initial};
  }
  return instance;
}

std::optional<std::string_view> RegistryReader::state(const JudgedInstance& instance,
                                                      std::string_view leaf) const {
  const auto found = model_.states().find(instance.states + std::string(leaf));
  if (found == model_.states().end()) return std::nullopt;
  return found->second.value;
}

}  // namespace kvorum::client
