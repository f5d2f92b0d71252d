#include "frontend/consul/registry/topics.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/sip_hash.h"

namespace kvorum::consul::registry {

std::string service_topic(std::string_view service) {
  return fmt::format("registry service {}", client::ascii_lower(service));
}

std::string node_topic(std::string_view node) {
  return fmt::format("registry node {}", node);
}

Topics::Topics(client::Registry& registry, Waits& waits) : registry_(registry), waits_(waits) {
  registry_.observe(*this);
}

void Topics::clear() {
  revisions_.clear();
  forgotten_.fill(0);
  loaded_at_ = 0;
}

void Topics::added(const Record& record) {
  touch_value(record, 1);
}

void Topics::removed(const Record& record) {
  if (record.kind == Record::Kind::kOther) return;
  touch_value(record, 0);
  if (registry_.node(record.node) == nullptr) forget(node_topic(record.node));
  if (record.is_instance() && registry_.instances_of(record.service).empty()) {
    forget(service_topic(record.service));
  }
}

// As in Consul, a new output of an agent's check wakes nobody.
void Topics::state_changed(const Record& record, client::Health before, bool is_only_output) {
  if (record.kind == Record::Kind::kOther) return;
  const auto is_reported = [](const RecordCheck& check) { return check.is_of_catalog; };
  if (is_only_output && std::ranges::none_of(record.checks, is_reported)) return;
  touch_checks(record);
  if (before != client::Health::kPassing) touch(kFailingTopic);
}

// A node without a record comes with its first instance, and goes with its last.
void Topics::touch_value(const Record& record, size_t instances_of_lone_node) {
  if (record.kind == Record::Kind::kOther) return;
  touch_checks(record);
  touch(kValuesTopic);
  const Node* node = registry_.node(record.node);
  const bool is_lone = node == nullptr || (node->record == nullptr &&
                                           node->instances.size() == instances_of_lone_node);
  if (record.is_node() || is_lone) touch(kNodesTopic);
  // The queries of failing checks can select by a node's metadata.
  if (record.is_node()) touch(kFailingTopic);
  if (record.is_instance() || record.port != 0) touch(kInstancesTopic);
  if (record.is_node() && record.port != 0) touch(node_topic(registry_.layout().common_node));
}

void Topics::touch_checks(const Record& record) {
  touch(kChecksTopic);
  touch(node_topic(record.node));
  if (record.own_health != client::Health::kPassing) touch(kFailingTopic);
  if (record.is_instance()) return touch(service_topic(record.service));
  if (record.port != 0 || registry_.servers().contains(record.node)) {
    touch(service_topic(client::kServerService));
  }
  const Node* node = registry_.node(record.node);
  if (node == nullptr) return;
  for (const auto& service : node->services) touch(service_topic(service.first));
}

void Topics::touch(std::string_view topic) {
  auto found = revisions_.find(topic);
  if (found == revisions_.end()) found = revisions_.emplace(topic, 0).first;
  found->second = std::max(found->second, registry_.revision());
  waits_.note_change(topic);
}

void Topics::forget(const std::string& topic) {
  uint64_t& shared = forgotten_[sip_hash({}, topic) % forgotten_.size()];
  shared = std::max(shared, revisions_.extract(topic).mapped());
}

uint64_t Topics::revision_of(std::string_view topic) const {
  const auto found = revisions_.find(topic);
  if (found != revisions_.end()) return std::max(loaded_at_, found->second);
  return std::max(loaded_at_, forgotten_[sip_hash({}, topic) % forgotten_.size()]);
}

}  // namespace kvorum::consul::registry
