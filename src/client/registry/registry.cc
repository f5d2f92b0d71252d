#include "client/registry/registry.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/letter_case.h"

namespace kvorum::client {

namespace {

template <class T>
T& made(ByName<T>& map, std::string_view name) {
  const auto found = map.find(name);
  return found != map.end() ? found->second : map[std::string(name)];
}

void count_down(ByName<size_t>& counts, std::string_view name) {
  const auto found = counts.find(name);
  if (--found->second == 0) counts.erase(found);
}

void erase_from(RecordsById& records, std::string_view id, const Record& record) {
  auto each = records.lower_bound(id);
  while (each->second != &record) ++each;
  records.erase(each);
}

std::unique_ptr<Record> server_on(const RegistryLayout& layout, const RegistryNode& node) {
  auto server = std::make_unique<Record>();
  server->place = layout.instance_key(kServerService, kServerService, node.name);
  server->key = server->place;
  server->prefix_bytes = static_cast<uint32_t>(layout.prefix.size());
  server->kind = Record::Kind::kInstance;
  server->service = server->id = kServerService;
  server->node = server->keep(node.name);
  server->address = server->keep(node.address());
  server->port = node.is_common ? layout.server_port : node.record->port;
  server->is_registered = server->has_node_address = true;
  if (!node.is_common) server->created = server->modified = node.record->created;
  return server;
}

}  // namespace

bool ByNodeAndId::operator()(const Record* a, const Record* b) const {
  return std::tie(a->node, a->id, a->key, a) < std::tie(b->node, b->id, b->key, b);
}

bool Registry::ByAddress::operator()(const Record* a, const Record* b) const {
  return std::tie(a->address, a->place, a) < std::tie(b->address, b->place, b);
}

std::string_view RegistryNode::address() const {
  if (record != nullptr && !record->address.empty()) return record->address;
  return is_common ? "" : name;
}

Registry::Registry(RegistryLayout layout)
    : layout_(std::move(layout)), prefixes_(registry_prefixes(layout_.prefix)) {
  clear();
}

// Changes

void Registry::clear() {
  failing_.clear();
  servers_.clear();
  summary_.clear();
  services_.clear();
  nodes_by_address_.clear();
  capitalized_nodes_.clear();
  instances_by_address_.clear();
  nodes_.clear();
  places_.clear();
  states_.clear();
  revision_ = 0;
  RegistryNode& common = make_node(layout_.common_node);
  common.is_common = true;
  update_server(common);
}

void Registry::apply(const Change& change) {
  if (change.kind != Change::Kind::kSet && change.kind != Change::Kind::kRemove) return;
  const std::string_view key = change.item.first;
  for (const std::string& prefix : prefixes_) {
    if (!key.starts_with(prefix)) continue;
    revision_ = change.revision;
    const bool is_state = key.substr(prefix.size()).starts_with(kHealthFolder);
    return is_state ? apply_state(change, prefix.size()) : apply_value(change, prefix.size());
  }
}

void Registry::apply_state(const Change& change, size_t prefix_bytes) {
  const std::string& key = change.item.first;
  const auto path = HealthPath::parse(std::string_view(key).substr(prefix_bytes));
  if (change.item.second) return;
  const auto health_in = [](std::string_view value) { return value.substr(0, value.find(' ')); };
  bool is_only_output = false;
  if (change.kind == Change::Kind::kSet) {
    const auto [state, is_new] = states_.try_emplace(key);
    if (!is_new && state->second.value == change.value) return;
    is_only_output = !is_new && path && path->leaf != kMaintenanceLeaf &&
                     health_in(state->second.value) == health_in(change.value);
    state->second = {change.value, revision_};
  } else if (states_.erase(key) == 0) {
    return;
  }
  if (!path || path->leaf == kLastFailureLeaf) return;
  const std::string place = key.substr(0, prefix_bytes).append(path->subject);
  for (auto [each, end] = places_.equal_range(std::string_view(place)); each != end; ++each) {
    Record& record = **each;
    const Health before = record.own_health;
    link_states(record);
    for (Observer* observer : observers_) observer->state_changed(record, before, is_only_output);
  }
}

void Registry::apply_value(const Change& change, size_t prefix_bytes) {
  const auto source = Record::Source::of(change, prefix_bytes);
  const std::vector<Places::iterator> replaced = replaced_by(source);
  const Record* old = replaced.size() == 1 ? replaced.front()->get() : nullptr;
  if (change.kind == Change::Kind::kSet && !change.withheld) {
    if (old != nullptr && old->holder == source.holder && old->value == source.value) return;
    if (std::unique_ptr<Record> parsed = Record::parse(layout_, source)) {
      Record& record = **places_.insert(std::move(parsed));
      record.modified = revision_;
      record.created = old != nullptr ? old->created : revision_;
      if (change.created != 0) record.created = change.created;
      link_states(record);
      if (record.kind != Record::Kind::kOther) list(record);
      for (Observer* observer : observers_) observer->added(record);
    }
  }
  for (const Places::iterator each : replaced) {
    const Places::node_type gone = places_.extract(each);
    const Record& record = *gone.value();
    if (record.kind != Record::Kind::kOther) unlist(record);
    for (Observer* observer : observers_) observer->removed(record);
  }
}

std::vector<Registry::Places::iterator> Registry::replaced_by(const Record::Source& source) {
  std::vector<Places::iterator> found;
  const std::string place = source.place();
  for (auto [each, end] = places_.equal_range(std::string_view(place)); each != end; ++each) {
    const Record& record = **each;
    if (source.holder == Record::Holder::kMember && record.value != source.value) continue;
    if (record.key == source.key) found.push_back(each);
  }
  if (source.holder != Record::Holder::kString) return found;
  // The key may have been a hash or a set.
  const std::string folder = std::string(source.key) + '/';
  for (auto each = places_.lower_bound(std::string_view(folder));
       each != places_.end() && (*each)->place.starts_with(folder); ++each) {
    if ((*each)->key == source.key) found.push_back(each);
  }
  return found;
}

void Registry::find_states(Record& record) const {
  record.maintenance = state_at(record.key_of(kMaintenanceLeaf));
  record.own_health = record.maintenance != nullptr ? Health::kCritical : Health::kPassing;
  for (RecordCheck& check : record.checks) {
    check.stored = state_at(record.key_of(check.leaf));
    record.own_health = std::max(record.own_health, check.state().health);
  }
}

void Registry::link_states(Record& record) {
  find_states(record);
  if (record.own_health != Health::kPassing && record.kind != Record::Kind::kOther) {
    failing_.insert(&record);
  } else {
    failing_.erase(&record);
  }
}

RegistryNode& Registry::make_node(std::string_view name) {
  const auto [found, is_new] = nodes_.try_emplace(std::string(name));
  found->second.name = found->first;
  if (is_new && lower_case(name) != name) {
    capitalized_nodes_.emplace(lower_case(name), found->first);
  }
  return found->second;
}

void Registry::list(const Record& record) {
  RegistryNode& node = make_node(record.node);
  for (const RecordCheck& check : record.checks) node.check_owners.emplace(check.id, &record);
  if (record.is_node()) {
    node.record = &record;
    nodes_by_address_.emplace(record.address, &record);
    return update_server(node);
  }
  node.instances.emplace(record.id, &record);
  instances_by_address_.insert(&record);
  ++made(node.services, record.service);
  services_[lower_case(record.service)].insert(&record);
  ServiceSummary& summary = made(summary_, record.service);
  ++summary.instances;
  for (const std::string_view tag : record.tags) ++made(summary.tags, tag);
}

void Registry::unlist(const Record& record) {
  failing_.erase(&record);
  const auto home = nodes_.find(record.node);
  RegistryNode& node = home->second;
  for (const RecordCheck& check : record.checks) erase_from(node.check_owners, check.id, record);
  if (record.is_node()) {
    if (node.record == &record) node.record = nullptr;
    erase_from(nodes_by_address_, record.address, record);
    update_server(node);
  } else {
    erase_from(node.instances, record.id, record);
    instances_by_address_.erase(&record);
    count_down(node.services, record.service);
    const auto service = services_.find(lower_case(record.service));
    service->second.erase(&record);
    if (service->second.empty()) services_.erase(service);
    const auto summary = summary_.find(record.service);
    for (const std::string_view tag : record.tags) count_down(summary->second.tags, tag);
    if (--summary->second.instances == 0) summary_.erase(summary);
  }
  if (node.is_common || node.record != nullptr || !node.instances.empty()) return;
  capitalized_nodes_.erase({lower_case(node.name), node.name});
  nodes_.erase(home);
}

void Registry::update_server(const RegistryNode& node) {
  servers_.erase(std::string(node.name));
  servers_.erase(layout_.common_node);
  if (node.has_agent() && node.record->port != 0) {
    servers_.emplace(node.name, server_on(layout_, node));
  }
  if (!servers_.empty()) return;
  servers_.emplace(layout_.common_node, server_on(layout_, nodes_.at(layout_.common_node)));
}

// Lookups

Health Registry::health_of(const Record& record) const {
  if (!record.is_instance() || !record.is_registered) return record.own_health;
  const RegistryNode* home = node(record.node);
  if (home == nullptr || home->record == nullptr) return record.own_health;
  return std::max(record.own_health, home->record->own_health);
}

const RegistryNode* Registry::node(std::string_view name) const {
  const auto found = nodes_.find(name);
  return found == nodes_.end() ? nullptr : &found->second;
}

const RegistryNode* Registry::node_in_any_case(std::string_view name) const {
  const auto found = capitalized_nodes_.lower_bound({std::string(name), {}});
  return node(found != capitalized_nodes_.end() && found->first == name ? found->second : name);
}

void Registry::visit_at_address(std::string_view address,
                                FunctionRef<bool(const Record&)> visit) const {
  auto each = instances_by_address_.lower_bound(address);
  while (each != instances_by_address_.end() && (*each)->address == address && visit(**each))
    ++each;
}

std::vector<const Record*> Registry::nodes_at(std::string_view address) const {
  std::vector<const Record*> found;
  for (auto [each, end] = nodes_by_address_.equal_range(address); each != end; ++each) {
    found.push_back(each->second);
  }
  std::ranges::sort(found, ByNodeAndId());
  return found;
}

const Records& Registry::instances_of(std::string_view service) const {
  const auto found = services_.find(lower_case(service));
  return found == services_.end() ? none_ : found->second;
}

const Record* Registry::string_at(std::string_view key) const {
  for (auto [each, end] = places_.equal_range(key); each != end; ++each) {
    if ((*each)->holder == Record::Holder::kString) return each->get();
  }
  return nullptr;
}

std::vector<const Record*> Registry::at(std::string_view place) const {
  std::vector<const Record*> records;
  for (auto [each, end] = places_.equal_range(place); each != end; ++each) {
    records.push_back(each->get());
  }
  return records;
}

bool Registry::has_under(std::string_view prefix) const {
  const auto first = places_.lower_bound(prefix);
  return first != places_.end() && (*first)->place.starts_with(prefix);
}

std::vector<const Record*> Registry::under(std::string_view prefix) const {
  std::vector<const Record*> records;
  visit_from(prefix, [&](const Record& record) {
    if (!record.place.starts_with(prefix)) return false;
    records.push_back(&record);
    return true;
  });
  return records;
}

void Registry::visit_from(std::string_view first, FunctionRef<bool(const Record&)> visit) const {
  auto each = places_.lower_bound(first);
  while (each != places_.end() && visit(**each)) ++each;
}

const StoredState* Registry::state_at(std::string_view key) const {
  const auto found = states_.find(key);
  return found == states_.end() ? nullptr : &found->second;
}

std::vector<std::string_view> Registry::leaves_in(std::string_view folder) const {
  std::vector<std::string_view> leaves;
  for (auto each = states_.lower_bound(folder);
       each != states_.end() && each->first.starts_with(folder); ++each) {
    const std::string_view leaf = std::string_view(each->first).substr(folder.size());
    if (leaf.find('/') == std::string_view::npos) leaves.push_back(leaf);
  }
  return leaves;
}

}  // namespace kvorum::client
