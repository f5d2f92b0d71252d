#include "frontend/consul/registry/topics.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>

#include "base/letter_case.h"
#include "base/sip_hash.h"

namespace kvorum::consul::registry {

namespace {

// Whether two versions of a record differ at most in their checks.
bool is_same_entry(const Record& a, const Record& b, std::string_view common_node) {
  const auto fields = [common_node](const Record& one) {
    const bool follows_node = one.has_node_address && one.is_of_catalog && one.node != common_node;
    return std::tuple(follows_node ? "" : one.address, one.id, one.caller_name, one.meta,
                      one.tagged_addresses, one.port, one.weight, one.warning_weight,
                      one.is_of_catalog, one.is_of_agent, one.has_node_address, one.tag_override);
  };
  return fields(a) == fields(b) && std::ranges::equal(a.tags, b.tags);
}

bool has_same_checks(const Record& a, const Record& b) {
  const auto fields = [](const RecordCheck& one) {
    return std::tuple(one.id, one.name, one.notes, one.type, one.definition, one.kind, one.initial);
  };
  return std::ranges::equal(a.checks, b.checks, {}, fields, fields);
}

bool has_any_check(const Record& record) {
  return !record.checks.empty() || record.maintenance != nullptr;
}

}  // namespace

std::string service_topic(std::string_view service) {
  return fmt::format("registry service {}", lower_case(service));
}

std::string node_topic(std::string_view node) {
  return fmt::format("registry node {}", lower_case(node));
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
  if (record.is_node()) touch_node(record);
  if (record.is_instance()) touch_instance(record, true);
}

void Topics::removed(const Record& record) {
  if (record.is_node()) touch_node(record);
  if (!record.is_instance()) return;
  touch_instance(record, false);
  if (registry_.instances_of(record.service).empty()) forget(service_topic(record.service));
}

// As in Consul, a new output of an agent's check wakes nobody.
void Topics::state_changed(const Record& record, client::Health before, bool is_only_output) {
  if (record.kind == Record::Kind::kOther) return;
  const auto is_reported = [](const RecordCheck& check) { return check.is_of_catalog; };
  if (is_only_output && std::ranges::none_of(record.checks, is_reported)) return;
  touch_checks(record);
  touch_readers(record);
  if (before != client::Health::kPassing) waits_.note_change(kFailingTopic);
}

// The value that this one replaces, or is replaced by, if both came through Consul's API.
const Record* Topics::other_version_of(const Record& record) const {
  if (!record.is_registered) return nullptr;
  for (const Record* other : registry_.at(record.place)) {
    if (other != &record && other->is_registered && other->key == record.key) return other;
  }
  return nullptr;
}

// Programs watch the checks to learn of changed instances, because Consul's agents write both.
void Topics::touch_instance(const Record& record, bool is_added) {
  const Record* other = other_version_of(record);
  if (other != nullptr && is_same_entry(record, *other, registry_.layout().common_node)) {
    if (has_same_checks(record, *other)) return;
    touch_checks(record);
    return touch_readers(record);
  }
  touch_readers(record);
  touch(kValuesTopic);
  touch(kInstancesTopic);
  if (has_any_check(record) || (other == nullptr && !is_added)) touch_checks(record);
  // A node without a record, and its check, come with the first instance and go with the last.
  const Node* node = registry_.node(record.node);
  const size_t alone = is_added ? 1 : 0;
  if (node != nullptr && (node->record != nullptr || node->instances.size() != alone)) return;
  if (registry_.servers().contains(record.node)) return;
  touch(kNodesTopic);
  touch(kChecksTopic);
}

// A node that is neither of the catalog nor of an agent has a kAgentCheck that is not stored. So
// the kind of a node counts among its checks.
void Topics::touch_node(const Record& record) {
  bool is_same = false;
  bool keeps_checks = false;
  if (const Record* other = other_version_of(record)) {
    const auto kind = [](const Record& one) {
      return std::tuple(one.is_of_catalog, one.is_of_agent, one.port);
    };
    is_same = is_same_entry(record, *other, {});
    keeps_checks = has_same_checks(record, *other) && kind(record) == kind(*other);
  } else {
    const Node* node = registry_.node(record.node);
    const bool is_listed_anyway =
        node != nullptr && (!node->instances.empty() || registry_.servers().contains(record.node));
    is_same =
        is_listed_anyway && record.address.empty() && record.meta.empty() && !record.is_of_agent;
    keeps_checks = !has_any_check(record) && (is_listed_anyway ? is_same : record.is_of_catalog);
  }
  if (is_same && keeps_checks) return;
  touch_readers(record);
  if (!keeps_checks) touch_checks(record);
  if (is_same) return;
  touch(kValuesTopic);
  touch(kNodesTopic);
  if (record.port == 0) return;
  touch(kInstancesTopic);
  waits_.note_change(node_topic(registry_.layout().common_node));
}

void Topics::touch_checks(const Record& record) {
  touch(kChecksTopic);
  if (record.own_health != client::Health::kPassing) waits_.note_change(kFailingTopic);
}

// The topics of the node and of the services whose replies include the record.
void Topics::touch_readers(const Record& record) {
  waits_.note_change(node_topic(record.node));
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
