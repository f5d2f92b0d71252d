#include "frontend/consul/registry/index.h"

#include <algorithm>
#include <tuple>

#include "base/sip_hash.h"
#include "client/instance.h"
#include "frontend/http/request_text.h"

namespace kvorum::consul::registry {

namespace {

template <class T>
T& made(ByName<T>& map, std::string_view name) {
  const auto found = map.find(name);
  return found != map.end() ? found->second : map[std::string(name)];
}

// Returns whether that was the last one.
bool count_down(ByName<size_t>& counts, std::string_view name) {
  const auto found = counts.find(name);
  if (--found->second > 0) return false;
  counts.erase(found);
  return true;
}

void unlist(RecordsById& records, std::string_view id, const Record& record) {
  auto each = records.lower_bound(id);
  while (each->second != &record) ++each;
  records.erase(each);
}

}  // namespace

bool ByNodeAndId::operator()(const Record* a, const Record* b) const {
  return std::tie(a->node, a->id, a->key, a) < std::tie(b->node, b->id, b->key, b);
}

std::string service_topic(std::string_view service) {
  return fmt::format("registry service {}", http::lower_case(service));
}

std::string node_topic(std::string_view node) {
  return fmt::format("registry node {}", node);
}

Index::Index(const Config& config, Waits& waits)
    : config_(config),
      waits_(waits),
      prefixes_(client::registry_prefixes(config.services.prefix, config.services.instances)) {
  clear();
}

// Changes

void Index::clear() {
  failing_.clear();
  summary_.clear();
  services_.clear();
  nodes_.clear();
  places_.clear();
  states_.clear();
  topics_.clear();
  forgotten_.fill(0);
  revision_ = loaded_at_ = 0;
  make_node(config_.consul.node_name).is_common = true;
}

void Index::apply(const client::Change& change) {
  const std::string_view key = change.item.first;
  for (const std::string& prefix : prefixes_) {
    if (!key.starts_with(prefix)) continue;
    revision_ = change.revision;
    const bool is_state = key.substr(prefix.size()).starts_with(client::kHealthFolder);
    return is_state ? apply_state(change, prefix.size()) : apply_value(change, prefix.size());
  }
}

void Index::apply_state(const client::Change& change, size_t prefix_bytes) {
  const std::string& key = change.item.first;
  const auto path = client::HealthPath::parse(std::string_view(key).substr(prefix_bytes));
  if (!path || change.item.second || path->leaf == client::kLastFailureLeaf) return;
  if (change.kind == client::Change::Kind::kSet) {
    const auto [state, is_new] = states_.try_emplace(key);
    if (!is_new && state->second.value == change.value) return;
    state->second = {change.value, revision_};
  } else if (states_.erase(key) == 0) {
    return;
  }
  const std::string place = key.substr(0, prefix_bytes).append(path->subject);
  for (auto [each, end] = places_.equal_range(place); each != end; ++each) {
    link_states(*each->second);
    touch(*each->second);
  }
}

void Index::apply_value(const client::Change& change, size_t prefix_bytes) {
  Record::Source source{change.item.first, prefix_bytes, change.value};
  if (change.item.second) {
    source.holder = change.is_member ? Record::Holder::kMember : Record::Holder::kField;
    (change.is_member ? source.value : source.field) = *change.item.second;
  }
  const std::vector<Places::iterator> replaced = replaced_by(source);
  const Record* old = replaced.size() == 1 ? replaced.front()->second.get() : nullptr;
  if (change.kind == client::Change::Kind::kSet && !change.withheld) {
    if (old != nullptr && old->holder == source.holder && old->value == source.value) return;
    if (std::unique_ptr<Record> record = Record::parse(config_, source)) {
      record->modified = revision_;
      record->created = old != nullptr ? old->created : revision_;
      if (change.created != 0) record->created = change.created;
      // It is added first, so that a tag which stays is no change of the summary.
      add(*record);
      const std::string_view place = record->place;
      places_.emplace(place, std::move(record));
    }
  }
  for (const Places::iterator each : replaced) {
    remove(*each->second);
    places_.erase(each);
  }
}

std::vector<Index::Places::iterator> Index::replaced_by(const Record::Source& source) {
  std::vector<Places::iterator> found;
  for (auto [each, end] = places_.equal_range(source.place()); each != end; ++each) {
    const Record& record = *each->second;
    if (source.holder == Record::Holder::kMember && record.value != source.value) continue;
    if (record.key == source.key) found.push_back(each);
  }
  if (source.holder != Record::Holder::kString) return found;
  // The key may have been a hash or a set.
  const std::string folder = std::string(source.key) + '/';
  for (auto each = places_.lower_bound(folder);
       each != places_.end() && each->first.starts_with(folder); ++each) {
    if (each->second->key == source.key) found.push_back(each);
  }
  return found;
}

void Index::link_states(Record& record) {
  const auto find = [&](std::string_view leaf) {
    const auto found = states_.find(record.key_of(leaf));
    return found == states_.end() ? nullptr : &found->second;
  };
  record.maintenance = find(client::kMaintenanceLeaf);
  for (RecordCheck& check : record.checks) check.stored = find(check.leaf);
  const bool fails = !record.is_passing();
  if (fails) failing_.insert(&record);
  if (fails || failing_.erase(&record) > 0) touch(kFailingTopic);
}

Node& Index::make_node(std::string_view name) {
  const auto [found, is_new] = nodes_.try_emplace(std::string(name));
  found->second.name = found->first;
  if (is_new) touch(kNodesTopic);
  return found->second;
}

void Index::add(Record& record) {
  link_states(record);
  Node& node = make_node(record.node);
  for (const RecordCheck& check : record.checks) node.check_owners.emplace(check.id, &record);
  touch(record);
  touch(kValuesTopic);
  if (record.is_node()) {
    node.record = &record;
    touch(kFailingTopic);  // its queries can select by the node's metadata
    return touch(kNodesTopic);
  }
  node.instances.emplace(record.id, &record);
  ++made(node.services, record.service);
  services_[service_topic(record.service)].insert(&record);
  ServiceSummary& summary = made(summary_, record.service);
  if (++summary.instances == 1) touch(kSummaryTopic);
  for (const std::string_view tag : record.tags) {
    if (++made(summary.tags, tag) == 1) touch(kSummaryTopic);
  }
}

void Index::remove(const Record& record) {
  touch(record);
  touch(kValuesTopic);
  if (failing_.erase(&record) > 0 || record.is_node()) touch(kFailingTopic);
  const auto home = nodes_.find(record.node);
  Node& node = home->second;
  for (const RecordCheck& check : record.checks) unlist(node.check_owners, check.id, record);
  if (record.is_node()) {
    if (node.record == &record) node.record = nullptr;
    touch(kNodesTopic);
  } else {
    unlist(node.instances, record.id, record);
    count_down(node.services, record.service);
    const auto service = services_.find(service_topic(record.service));
    service->second.erase(&record);
    if (service->second.empty()) forget(services_.extract(service).key());
    const auto summary = summary_.find(record.service);
    for (const std::string_view tag : record.tags) {
      if (count_down(summary->second.tags, tag)) touch(kSummaryTopic);
    }
    if (--summary->second.instances == 0) {
      summary_.erase(summary);
      touch(kSummaryTopic);
    }
  }
  if (node.is_common || node.record != nullptr || !node.instances.empty()) return;
  nodes_.erase(home);
  forget(node_topic(record.node));
  touch(kNodesTopic);
}

// Topics

void Index::touch(const Record& record) {
  touch(kChecksTopic);
  touch(node_topic(record.node));
  if (!record.is_node()) return touch(service_topic(record.service));
  for (const auto& service : node(record.node)->services) touch(service_topic(service.first));
}

void Index::touch(std::string_view topic) {
  uint64_t& revision = made(topics_, topic);
  revision = std::max(revision, revision_);
  waits_.note_change(topic);
}

void Index::forget(const std::string& topic) {
  uint64_t& shared = forgotten_[sip_hash({}, topic) % forgotten_.size()];
  shared = std::max(shared, topics_.extract(topic).mapped());
}

uint64_t Index::revision_of(std::string_view topic) const {
  const auto found = topics_.find(topic);
  if (found != topics_.end()) return std::max(loaded_at_, found->second);
  return std::max(loaded_at_, forgotten_[sip_hash({}, topic) % forgotten_.size()]);
}

// Lookups

const Node* Index::node(std::string_view name) const {
  const auto found = nodes_.find(name);
  return found == nodes_.end() ? nullptr : &found->second;
}

const Records& Index::instances_of(std::string_view service) const {
  const auto found = services_.find(service_topic(service));
  return found == services_.end() ? none_ : found->second;
}

const Record* Index::string_at(std::string_view key) const {
  for (auto [each, end] = places_.equal_range(key); each != end; ++each) {
    if (each->second->holder == Record::Holder::kString) return each->second.get();
  }
  return nullptr;
}

bool Index::has_under(std::string_view prefix) const {
  const auto first = places_.lower_bound(prefix);
  return first != places_.end() && first->first.starts_with(prefix);
}

std::vector<const Record*> Index::under(std::string_view prefix) const {
  std::vector<const Record*> records;
  for (auto each = places_.lower_bound(prefix);
       each != places_.end() && each->first.starts_with(prefix); ++each) {
    records.push_back(each->second.get());
  }
  return records;
}

std::vector<std::string_view> Index::leaves_in(std::string_view folder) const {
  std::vector<std::string_view> leaves;
  for (auto each = states_.lower_bound(folder);
       each != states_.end() && each->first.starts_with(folder); ++each) {
    const std::string_view leaf = std::string_view(each->first).substr(folder.size());
    if (leaf.find('/') == std::string_view::npos) leaves.push_back(leaf);
  }
  return leaves;
}

}  // namespace kvorum::consul::registry
