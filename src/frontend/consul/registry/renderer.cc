#include "frontend/consul/registry/renderer.h"

#include <algorithm>
#include <utility>

#include "frontend/consul/agents/claims.h"
#include "frontend/consul/json.h"
#include "frontend/consul/request.h"

namespace kvorum::consul::registry {

namespace {

std::string_view or_else(std::string_view text, std::string_view otherwise) {
  return text.empty() ? otherwise : text;
}

size_t name_and_tag_bytes(const Record& record) {
  size_t bytes = record.service.size() + record.id.size();
  for (const std::string_view tag : record.tags) bytes += tag.size() + 2;
  return bytes;
}

std::string_view heartbeat_output(const ShownCheck& shown) {
  return shown.state.health == client::Health::kPassing ? "Agent alive and reachable"
                                                        : "Agent not live or unreachable";
}

}  // namespace

void visit_checks(const Record& record, VisitCheck visit) {
  if (record.maintenance != nullptr) {
    const bool of_node = record.is_node();
    const std::string id = std::string(kServiceMaintenance).append(record.id);
    const RecordCheck check{.id = of_node ? kNodeMaintenance : std::string_view(id),
                            .leaf = client::kMaintenanceLeaf,
                            .name = of_node ? "Node Maintenance Mode" : "Service Maintenance Mode",
                            .notes = record.maintenance->value,
                            .type = "maintenance",
                            .stored = record.maintenance};
    visit({record.node, &record, check, {client::Health::kCritical}});
  }
  // Each check repeats the names and tags of its record, so 16 KiB could become many megabytes.
  constexpr size_t kRepeatedBytesMax = 128 << 10;
  const size_t repeated = record.node.size() + record.id.size() + name_and_tag_bytes(record);
  size_t room = std::max<size_t>(kRepeatedBytesMax / std::max<size_t>(repeated, 1), 1);
  if (record.checks.size() <= room) {
    for (const RecordCheck& check : record.checks) {
      visit({record.node, &record, check, check.state()});
    }
    return;
  }
  // The worst come first, so that those that are shown still give the right health.
  using enum client::Health;
  for (const client::Health health : {kCritical, kWarning, kPassing}) {
    for (const RecordCheck& check : record.checks) {
      if (room == 0 || check.state().health != health) continue;
      --room;
      visit({record.node, &record, check, check.state()});
    }
  }
}

void visit_checks(const Node& node, VisitCheck visit) {
  if (node.record != nullptr) visit_checks(*node.record, visit);
  if (!node.is_of_catalog() && !node.has_agent()) visit_agent_check(node, visit);
}

void visit_agent_check(const Node& node, VisitCheck visit) {
  const RecordCheck serf{.id = kAgentCheck, .name = "Serf Health Status"};
  visit({node.name, nullptr, serf, {client::Health::kPassing}});
}

size_t least_bytes_of(const ShownCheck& shown) {
  constexpr size_t kMemberBytes = 170;
  const size_t bytes = kMemberBytes + shown.node.size() + shown.check.id.size();
  const bool is_of_instance = shown.owner != nullptr && !shown.owner->is_node();
  return is_of_instance ? bytes + name_and_tag_bytes(*shown.owner) : bytes;
}

size_t least_bytes_of(const Record& instance) {
  constexpr size_t kMemberBytes = 350;
  return kMemberBytes + name_and_tag_bytes(instance) + instance.meta.size();
}

// Values

void Renderer::separate() {
  if (!out.ends_with('[') && !out.ends_with('{')) out += ',';
}

void Renderer::name(std::string_view text) {
  append_quoted(out, text);
  out += ':';
}

void Renderer::text(std::string_view head, std::string_view value) {
  append_quoted(out.append(head), value);
}

void Renderer::number(std::string_view head, uint64_t value) {
  const fmt::format_int digits(value);
  raw(head, {digits.data(), digits.size()});
}

void Renderer::tags(std::string_view head, const Record* instance) {
  raw(head, "[");
  for (size_t i = 0; instance != nullptr && i < instance->tags.size(); ++i) {
    text(i == 0 ? "" : ",", instance->tags[i]);
  }
  out += ']';
}

// Clients take the node's address in place of an empty one.
void Renderer::address(std::string_view head, const Record& instance) {
  const bool is_implied =
      instance.has_node_address && instance.address == address_of(node_of(instance));
  text(head, is_implied ? "" : instance.address);
}

void Renderer::tagged_addresses(std::string_view head, const Record& instance) {
  if (!instance.tagged_addresses.empty()) return raw(head, instance.tagged_addresses);
  using enum client::Endpoint::Kind;
  if (instance.address_kind == kName || instance.has_node_address || instance.is_of_catalog) return;
  if (instance.address.find('%') != std::string_view::npos) return;
  out += head;
  for (const std::string_view network : {R"({"lan_ipv)", R"(},"wan_ipv)"}) {
    number(network, instance.address_kind == kIpv4 ? 4 : 6);
    text(R"(":{"Address":)", instance.address);
    number(R"(,"Port":)", instance.port);
  }
  out += "}}";
}

void Renderer::weights(std::string_view head, const Record& instance) {
  out += head;
  number(R"({"Passing":)", instance.weight);
  number(R"(,"Warning":)", instance.warning_weight);
  out += '}';
}

void Renderer::end_with_indexes(const Record* record, const client::StoredState* state) {
  const uint64_t modified = std::max(record ? record->modified : 0, state ? state->revision : 0);
  number(R"(,"CreateIndex":)", index_of(record ? record->created : 0));
  number(R"(,"ModifyIndex":)", index_of(modified));
  out += '}';
}

// Nodes

const Node& Renderer::node_of(const Record& record) {
  if (last_node_ == nullptr || last_node_->name != record.node) {
    last_node_ = caller_.registry.node(record.node);
  }
  return *last_node_;
}

std::string_view Renderer::address_of(const Node& node) const {
  return or_else(node.address(), caller_.own_host);
}

std::string_view Renderer::meta_of(const Node& node) const {
  const bool is_visible = node.record != nullptr && caller_.sees(*node.record);
  return or_else(is_visible ? node.record->meta : "", node.is_of_catalog() ? "null" : "{}");
}

void Renderer::begin_node(const Node& node) {
  if (std::exchange(begun_node_, &node) == &node) return raw(node_beginning_, "");
  const size_t start = out.size();
  const std::string_view host = address_of(node);
  const bool has_id = node.is_of_catalog() || node.has_agent();
  text(R"({"ID":)", has_id ? std::string(node.record->id) : agents::node_id_of(node.name));
  text(R"(,"Node":)", node.name);
  text(R"(,"Address":)", host);
  text(R"(,"Datacenter":)", caller_.config.consul.datacenter);
  out += R"(,"TaggedAddresses":)";
  if (node.has_agent() && !node.record->tagged_addresses.empty() && caller_.sees(*node.record)) {
    out += node.record->tagged_addresses;
  } else if (!node.is_of_catalog()) {
    const bool is_ipv6 = host.find(':') != std::string_view::npos;
    text(R"({"lan":)", host);
    text(is_ipv6 ? R"(,"lan_ipv6":)" : R"(,"lan_ipv4":)", host);
    text(R"(,"wan":)", host);
    text(is_ipv6 ? R"(,"wan_ipv6":)" : R"(,"wan_ipv4":)", host);
    out += '}';
  } else {
    out += or_else(caller_.sees(*node.record) ? node.record->tagged_addresses : "", "null");
  }
  node_beginning_.assign(out, start);
}

void Renderer::node(const Node& node) {
  begin_node(node);
  raw(R"(,"Meta":)", meta_of(node));
  end_with_indexes(node.record);
}

// Instances

void Renderer::begin_service(const Record& instance, std::string_view no_meta) {
  text(R"({"ID":)", instance.id);
  text(R"(,"Service":)", instance.service);
  tags(R"(,"Tags":)", &instance);
  address(R"(,"Address":)", instance);
  tagged_addresses(R"(,"TaggedAddresses":)", instance);
  raw(R"(,"Meta":)", or_else(instance.meta, no_meta));
  number(R"(,"Port":)", instance.port);
  weights(R"(,"Weights":)", instance);
  raw(R"(,"EnableTagOverride":)", instance.tag_override ? "true" : "false");
}

void Renderer::service(const Record& instance) {
  begin_service(instance, "null");
  out += R"(,"Proxy":{"MeshGateway":{},"Expose":{}},"Connect":{})";
  end_with_indexes(&instance);
}

void Renderer::agent_service(const Record& instance) {
  begin_service(instance, "{}");
  out += '}';
}

void Renderer::catalog_entry(const Record& instance) {
  begin_node(node_of(instance));
  raw(R"(,"NodeMeta":)", meta_of(node_of(instance)));
  text(R"(,"ServiceKind":"","ServiceID":)", instance.id);
  text(R"(,"ServiceName":)", instance.service);
  tags(R"(,"ServiceTags":)", &instance);
  address(R"(,"ServiceAddress":)", instance);
  tagged_addresses(R"(,"ServiceTaggedAddresses":)", instance);
  weights(R"(,"ServiceWeights":)", instance);
  raw(R"(,"ServiceMeta":)", or_else(instance.meta, "{}"));
  number(R"(,"ServicePort":)", instance.port);
  raw(R"(,"ServiceEnableTagOverride":)", instance.tag_override ? "true" : "false");
  out += R"(,"ServiceProxy":{"MeshGateway":{},"Expose":{}},"ServiceConnect":{})";
  end_with_indexes(&instance);
}

void Renderer::health_entry(const Record& instance) {
  out += R"({"Node":)";
  node(node_of(instance));
  out += R"(,"Service":)";
  service(instance);
  out += R"(,"Checks":)";
  checks(instance);
  out += '}';
}

// Checks

void Renderer::check(const ShownCheck& shown) {
  const Record* owner = shown.owner;
  const Record* instance = owner != nullptr && !owner->is_node() ? owner : nullptr;
  const bool is_visible =
      owner == nullptr || (caller_.sees(*owner) && caller_.sees_state(*owner, shown.check.leaf));
  const bool is_heartbeat = shown.is_heartbeat();
  text(R"({"Node":)", shown.node);
  text(R"(,"CheckID":)", shown.check.id);
  text(R"(,"Name":)", shown.check.name);
  text(R"(,"Status":)", client::name_of(shown.state.health));
  text(R"(,"Notes":)", is_visible ? shown.check.notes : "");
  text(R"(,"Output":)", is_heartbeat ? heartbeat_output(shown)
                        : is_visible ? shown.state.output
                                     : "");
  text(R"(,"ServiceID":)", instance ? instance->id : "");
  text(R"(,"ServiceName":)", instance ? instance->service : "");
  tags(R"(,"ServiceTags":)", instance);
  text(R"(,"Type":)", is_heartbeat ? "" : shown.check.type);
  raw(R"(,"Definition":)", is_visible ? shown.check.definition : "{}");
  end_with_indexes(owner, shown.check.stored);
}

void Renderer::checks(const Record& instance) {
  const auto append = [this](const ShownCheck& shown) {
    separate();
    check(shown);
  };
  out += '[';
  const Node& home = node_of(instance);
  if (!instance.is_registered) {
    visit_agent_check(home, append);
  } else if (std::exchange(checked_node_, &home) == &home) {
    out += node_checks_;
  } else {
    const size_t start = out.size();
    visit_checks(home, append);
    node_checks_.assign(out, start);
  }
  visit_checks(instance, append);
  out += ']';
}

}  // namespace kvorum::consul::registry
