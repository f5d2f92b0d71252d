#include "frontend/dns/consul/consul_lookup.h"

#include <strings.h>

#include <algorithm>
#include <unordered_set>

#include "base/letter_case.h"
#include "frontend/dns/consul/tagged_host.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/records.h"
#include "frontend/dns/service_records.h"

namespace kvorum::dns {

namespace {

// These are Consul's.
constexpr unsigned kStepsMax = 3;
constexpr size_t kPlainUdpAnswersMax = 64;
constexpr size_t kNameServersMax = 3;

uint16_t type_of_address(std::string_view address) {
  return address.size() == sizeof(uint32_t) ? KNOT_RRTYPE_A : KNOT_RRTYPE_AAAA;
}

bool asks_for(uint16_t asked, uint16_t type) {
  return asked == type || asked == KNOT_RRTYPE_ANY;
}

bool equal_in_any_case(std::string_view a, std::string_view b) {
  return a.size() == b.size() && strncasecmp(a.data(), b.data(), a.size()) == 0;
}

bool has_tag(const client::Record& instance, std::string_view wanted) {
  return std::ranges::any_of(instance.tags,
                             [&](std::string_view tag) { return equal_in_any_case(tag, wanted); });
}

}  // namespace

ConsulLookup::Found ConsulLookup::find(const Scope& scope, const Query& query,
                                       std::string_view name, const Message& message) {
  const bool is_plain_udp = !scope.tcp && query.offered_udp_bytes() == KNOT_WIRE_MIN_PKTSIZE;
  const size_t few = std::clamp<size_t>(scope.options.udp_answer_limit, 1, kPlainUdpAnswersMax);
  sections_.begin(query.name(), message.size(), message.free_bytes(),
                  is_plain_udp ? few : UINT16_MAX);
  scope_ = &scope;
  domain_ = scope.domains.of(name);
  names_tag_ = is_cut_ = false;
  service_.clear();
  open_alias_.clear();
  const Step step{name, query.type()};
  if (domain_.empty()) {
    domain_ = scope.domains.main;
    found_ = find_reverse(step);
  } else if (step.type == KNOT_RRTYPE_SOA || step.type == KNOT_RRTYPE_NS) {
    // Consul gives those of the domain for all its names.
    if (step.type == KNOT_RRTYPE_SOA) add_soa(Sections::kAnswer);
    add_servers(step.type == KNOT_RRTYPE_SOA ? Sections::kAuthority : Sections::kAnswer);
    found_ = Found::kRecords;
  } else {
    found_ = resolve(step);
  }
  const bool is_empty = sections_.count(Sections::kAnswer) == 0;
  if (found_ == Found::kRecords && is_empty && !is_cut_) found_ = Found::kNoData;
  if (found_ == Found::kNoData || found_ == Found::kNoName) add_soa(Sections::kAuthority);
  truncates_ = is_cut_ && !scope.tcp && (scope.options.enable_truncate || is_empty);
  recurses_ = scope.options.has_recursors;
  scope_ = nullptr;
  return found_;
}

uint16_t ConsulLookup::write(Message& message) const {
  if (recurses_) message.set_recursion_available();
  if (found_ == Found::kNotOurs) return KNOT_RCODE_REFUSED;
  message.set_authoritative();
  if (truncates_) message.set_truncated();
  message.append(sections_);
  if (found_ == Found::kOtherDatacenter) return KNOT_RCODE_SERVFAIL;
  return found_ == Found::kNoName ? KNOT_RCODE_NXDOMAIN : KNOT_RCODE_NOERROR;
}

// Names

// kRecords only says that the name exists.
ConsulLookup::Found ConsulLookup::resolve(const Step& step) {
  using enum ConsulName::Kind;
  const std::string_view domain = scope_->domains.of(step.name);
  if (domain.empty() || step.depth > kStepsMax) return Found::kNotOurs;
  const ConsulName name = ConsulName::parse(step.name, domain, step.type);
  if (name.kind == kNone) return Found::kNoName;
  if (name.kind == kAddress) {
    add_address(step, node_ttl(), name.subject);
    return Found::kRecords;
  }
  if (!name.datacenter.empty() && !equal_in_any_case(name.datacenter, scope_->options.datacenter)) {
    // The versions of Consul that know the label `dc` give NXDOMAIN.
    return name.has_dc_label ? Found::kNoName : Found::kOtherDatacenter;
  }
  if (name.kind == kNode) return find_node(step, name.subject);
  if (step.depth == 0) service_ = name.subject;
  return step.type == KNOT_RRTYPE_SRV ? find_ports(step, name) : find_addresses(step, name);
}

ConsulLookup::Found ConsulLookup::find_reverse(const Step& step) {
  const std::string bytes = reversed_address(step.name);
  if (bytes.empty()) return Found::kNotOurs;
  const std::string address = address_text(bytes);
  const client::Registry& registry = scope_->registry;
  std::string target;
  const auto consider = [&](const Node* node) {
    if (target.empty() && node != nullptr && host_of(*node) == address && sees(*node)) {
      target = name_under("node", node->name);
    }
  };
  for (const client::Record* record : registry.nodes_at(address)) {
    consider(registry.node(record->node));
  }
  consider(registry.node(address));
  consider(registry.node(registry.layout().common_node));
  registry.visit_at_address(address, [&](const client::Record& instance) {
    if (target.empty() && scope_->may_see(instance)) {
      target = name_under("service", instance.service);
    }
    return target.empty();
  });
  if (target.empty()) return Found::kNotOurs;
  // Also for other types, as in Consul.
  add(step, KNOT_RRTYPE_PTR, 0, target);
  return Found::kRecords;
}

ConsulLookup::Found ConsulLookup::find_node(const Step& step, std::string_view name) {
  const bool wants_address = asks_for(step.type, KNOT_RRTYPE_A) || step.type == KNOT_RRTYPE_AAAA;
  // For other types, Consul does not look for the node.
  if (!wants_address && step.type != KNOT_RRTYPE_TXT) return Found::kRecords;
  const Node* node = scope_->registry.node_in_any_case(name);
  if (node == nullptr || !sees(*node)) return Found::kNoName;
  const std::string_view host = host_for(step, *node);
  if (const std::string address = address_bytes(host); !address.empty()) {
    add_address(step, node_ttl(), address);
  } else if (wants_address) {
    add_alias(step, node_ttl(), plain_name(host));
  }
  if (step.depth > 0) return Found::kRecords;
  if (asks_for(step.type, KNOT_RRTYPE_TXT)) {
    add_meta(step, *node, node_ttl());
  } else if (scope_->options.additional_node_meta && sections_.count(Sections::kAnswer) > 0 &&
             open_alias_.empty()) {
    add_meta({step.name, step.type, Sections::kAdditional}, *node, node_ttl());
  }
  return Found::kRecords;
}

bool ConsulLookup::visit_served(const ConsulName& name, Shuffler::Visit visit) {
  using enum client::Health;
  const client::Health worst = scope_->options.only_passing ? kPassing : kWarning;
  bool exists = false;
  shuffler_.visit(scope_->registry, name.subject, [&](const client::Record& instance) {
    if (!name.tag.empty() && !has_tag(instance, name.tag)) return true;
    names_tag_ |= !name.tag.empty();
    if (scope_->registry.health_of(instance) > worst || !scope_->may_see(instance)) return true;
    exists = true;
    return visit(instance);
  });
  return exists;
}

// A name with a CNAME can have no other records, so a host name is the last resort.
ConsulLookup::Found ConsulLookup::find_addresses(const Step& step, const ConsulName& name) {
  const uint32_t ttl = ttl_of(name.subject);
  std::unordered_set<std::string> added;
  std::string alias;
  const bool exists = visit_served(name, [&](const client::Record& instance) {
    const std::string_view host = host_for(step, instance).text;
    const std::string address = address_bytes(host);
    if (address.empty() && alias.empty()) alias = plain_name(host);
    if (address.empty() || !asks_for(step.type, type_of_address(address))) return true;
    if (!added.insert(address).second) return true;
    return add_address(step, ttl, address) && added.size() != scope_->options.a_record_limit;
  });
  if (added.empty()) add_alias(step, ttl, alias);
  return exists ? Found::kRecords : Found::kNoName;
}

// An SRV record is only added together with the address of its target.
ConsulLookup::Found ConsulLookup::find_ports(const Step& step, const ConsulName& name) {
  const uint32_t ttl = ttl_of(name.subject);
  std::unordered_set<std::string> ports;
  std::unordered_set<std::string> targets;
  std::vector<std::string> hosts;
  std::set<std::string_view> described;
  const bool exists = visit_served(name, [&](const client::Record& instance) {
    if (instance.port == 0 && !instance.is_registered) return true;
    const Host host = host_for(step, instance);
    const std::string address = address_bytes(host.text);
    const std::string target = target_of(instance, host, address);
    const std::string place = wire_u16(instance.port) + target;
    if (target.empty() || !ports.insert(place).second) return true;
    const ResolverHints hints = ResolverHints::for_instance(
        instance, scope_->registry.health_of(instance), scope_->instance_details);
    const Sections::Mark before = sections_.mark();
    if (!add(step, KNOT_RRTYPE_SRV, ttl,
             wire_u16(hints.priority) + wire_u16(hints.weight) + place)) {
      return false;
    }
    const bool is_new = targets.insert(target).second;
    if (is_new && address.empty()) hosts.push_back(lower_case(target));
    if (is_new && !address.empty() &&
        !sections_.add(Sections::kAdditional, sections_.pointer_to_last(target),
                       type_of_address(address), ttl, address) &&
        before.counts[Sections::kAnswer] > 0) {
      sections_.go_back(before);
      is_cut_ = true;
      return false;
    }
    if (instance.is_registered) described.insert(instance.node);
    return true;
  });
  for (const std::string& host : hosts) resolve({host, KNOT_RRTYPE_ANY, Sections::kAdditional, 1});
  if (is_cut_ || !scope_->options.additional_node_meta) described.clear();
  for (const std::string_view each : described) {
    const Node& node = *scope_->registry.node(each);
    if (node.record == nullptr || node.record->meta.empty()) continue;
    const std::string owner = name_under("node", each);
    if (!owner.empty()) add_meta({owner, step.type, Sections::kAdditional}, node, ttl);
  }
  return exists ? Found::kRecords : Found::kNoName;
}

std::string ConsulLookup::target_of(const client::Record& instance, const Host& host,
                                    std::string_view address) const {
  if (address.empty()) return plain_name(host.text);
  if (host.is_of_node) {
    // Another node may have the same name in another letter case.
    const Node* node = scope_->registry.node_in_any_case(lower_case(instance.node));
    if (node != nullptr && host_of(*node) == host.text) {
      std::string name = name_under("node", instance.node);
      if (!name.empty()) return name;
    }
  }
  return name_under("addr", hex_label(address));
}

// Records

bool ConsulLookup::add(const Step& step, uint16_t type, uint32_t ttl, std::string_view data) {
  const bool fits = sections_.add(step.section, step.name, type, ttl, data);
  is_cut_ |= !fits && step.section == Sections::kAnswer;
  return fits;
}

bool ConsulLookup::add_address(const Step& step, uint32_t ttl, std::string_view address) {
  const uint16_t type = type_of_address(address);
  return !asks_for(step.type, type) || add(step, type, ttl, address);
}

void ConsulLookup::add_alias(const Step& step, uint32_t ttl, const std::string& target) {
  const std::string next = lower_case(target);
  if (target.empty() || next == step.name || !add(step, KNOT_RRTYPE_CNAME, ttl, target)) return;
  if (step.type == KNOT_RRTYPE_CNAME) return;
  const Found found = resolve({next, step.type, step.section, step.depth + 1});
  const bool is_unknown = found == Found::kNotOurs || (found == Found::kNoName && !names_tag_);
  if (is_unknown && step.section == Sections::kAnswer) open_alias_ = next;
}

void ConsulLookup::add_meta(const Step& step, const Node& node, uint32_t ttl) {
  if (node.record == nullptr || node.record->meta.empty() || !scope_->may_see(*node.record)) return;
  const Sections::Mark before = sections_.mark();
  for (const auto& [key, value] : client::InstanceDetails::of(node.record->value).meta) {
    if (add(step, KNOT_RRTYPE_TXT, ttl, meta_text_data(key, value))) continue;
    if (step.section == Sections::kAdditional) sections_.go_back(before);
    return;
  }
}

void ConsulLookup::add_soa(Section section) {
  std::string data = plain_name("ns", domain_) + plain_name("hostmaster", domain_);
  data += wire_u32(static_cast<uint32_t>(clock_.wall_ms() / 1000));
  const ConsulDnsOptions::Soa& soa = scope_->options.soa;
  for (const uint32_t seconds : {soa.refresh_s, soa.retry_s, soa.expire_s, soa.min_ttl_s}) {
    data += wire_u32(seconds);
  }
  add({domain_, KNOT_RRTYPE_SOA, section}, KNOT_RRTYPE_SOA, soa.min_ttl_s, data);
}

void ConsulLookup::add_servers(Section section) {
  std::set<std::string> names;
  const ConsulName servers{ConsulName::Kind::kService, std::string(client::kServerService), {}, {}};
  visit_served(servers, [&](const client::Record& server) {
    const std::string name = name_under("node", lower_case(server.node));
    if (name.empty() || !names.insert(name).second) return true;
    if (!add({domain_, KNOT_RRTYPE_NS, section}, KNOT_RRTYPE_NS, node_ttl(), name)) return false;
    resolve({name, KNOT_RRTYPE_ANY, Sections::kAdditional, 1});
    return names.size() < kNameServersMax;
  });
}

// The model and the options

bool ConsulLookup::sees(const Node& node) const {
  if (node.is_common || (node.record != nullptr && scope_->may_see(*node.record))) return true;
  return std::ranges::any_of(node.instances,
                             [&](const auto& row) { return scope_->may_see(*row.second); });
}

std::string_view ConsulLookup::host_of(const Node& node) const {
  return node.address().empty() ? scope_->options.own_host : node.address();
}

std::string_view ConsulLookup::host_for(const Step& step, const Node& node) const {
  const std::string_view tagged = node.record ? tagged_host(*node.record, step.type) : "";
  return tagged.empty() || tagged == host_of(node) || !scope_->may_see(*node.record) ? host_of(node)
                                                                                     : tagged;
}

ConsulLookup::Host ConsulLookup::host_for(const Step& step, const client::Record& instance) const {
  const std::string_view tagged = tagged_host(instance, step.type);
  if (!tagged.empty()) return {tagged, false};
  const std::string_view own = instance.address;
  // A CNAME to the name itself would be a loop.
  const bool is_loop = instance.is_registered &&
                       instance.address_kind == client::Endpoint::Kind::kName &&
                       lower_case(plain_name(own)) == step.name;
  if (!own.empty() && !instance.has_node_address && !is_loop) return {own, false};
  const Node& node = *scope_->registry.node(instance.node);
  const std::string_view host = host_for(step, node);
  if (host != host_of(node)) return {host, false};
  return {own.empty() || is_loop ? host : own, instance.has_node_address || is_loop};
}

// A name without a datacenter means the same.
std::string ConsulLookup::name_under(std::string_view kind, std::string_view text) const {
  const std::string& datacenter = scope_->options.datacenter;
  const bool is_label = datacenter.find('.') == std::string::npos;
  const std::string rest = is_label ? plain_name(datacenter, domain_) : std::string();
  return plain_name(text, plain_name(kind, rest.empty() ? domain_ : rest));
}

// The exact name wins, and then the longest prefix.
uint32_t ConsulLookup::ttl_of(std::string_view service) const {
  std::chrono::seconds ttl{0};
  size_t longest = 0;
  for (const auto& [pattern, seconds] : scope_->options.service_ttl) {
    if (equal_in_any_case(pattern, service)) return static_cast<uint32_t>(seconds.count());
    if (!pattern.ends_with('*') || pattern.size() <= longest) continue;
    const std::string_view prefix(pattern.data(), pattern.size() - 1);
    if (!equal_in_any_case(prefix, service.substr(0, prefix.size()))) continue;
    longest = pattern.size();
    ttl = seconds;
  }
  return static_cast<uint32_t>(ttl.count());
}

uint32_t ConsulLookup::node_ttl() const {
  return static_cast<uint32_t>(scope_->options.node_ttl.count());
}

}  // namespace kvorum::dns
