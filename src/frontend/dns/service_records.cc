#include "frontend/dns/service_records.h"

#include <arpa/inet.h>

#include <algorithm>

#include "client/instance.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/reverse_index.h"

namespace kvorum::dns {

namespace {

using client::Endpoint;

Record address_record(const Endpoint& endpoint) {
  if (endpoint.kind == Endpoint::Kind::kName) return {{}, kHostAlias, wire_name(endpoint.host)};
  const bool v4 = endpoint.kind == Endpoint::Kind::kIpv4;
  std::string data(v4 ? sizeof(in_addr) : sizeof(in6_addr), '\0');
  inet_pton(v4 ? AF_INET : AF_INET6, endpoint.host.c_str(), data.data());
  return {{}, static_cast<uint16_t>(v4 ? KNOT_RRTYPE_A : KNOT_RRTYPE_AAAA), std::move(data)};
}

Record pointer_record(const Settings& settings, const Record& address, const std::string& target) {
  const std::string owner = reverse_name(address.data);
  const bool in_zone = std::ranges::any_of(
      settings.zones, [&](const std::string& zone) { return is_at_or_below(owner, zone); });
  return {owner, KNOT_RRTYPE_PTR, target, {}, in_zone ? Rank::kSpare : Rank::kReverse};
}

Record port_record(const ResolverHints& hints, uint16_t port, const std::string& target) {
  return {{},
          KNOT_RRTYPE_SRV,
          wire_u16(hints.priority) + wire_u16(hints.weight) + wire_u16(port) + target};
}

// An address comes before the records that depend on it.
Result<std::vector<Record>> records_of(const Settings& settings, const client::InstanceName& name,
                                       const client::Record& record, client::Health health) {
  const Endpoint endpoint{record.address_kind, std::string(record.address), record.port};
  ResolverHints hints =
      ResolverHints::for_instance(record, health, settings.options.instance_details);
  // Consul's clients expect that nothing is cached.
  if (record.is_registered && settings.is_in_consuls_domain) hints.ttl = 0;
  const std::string& domain = settings.options.domain;
  const Result<ServiceNames> names = ServiceNames::of(name.service, domain);
  if (!names) return tl::unexpected(names.error());
  const auto below = [&](std::string_view labels) {
    std::string full = wire_name(fmt::format("{}.{}.{}", labels, name.service, domain));
    return full.empty() || !is_at_or_below(full, names->addresses) ? std::string() : full;
  };
  const std::string instance =
      name.instance.empty() ? client::default_instance_name(endpoint) : std::string(name.instance);
  const std::string literal = below(instance);
  // Resolvers reject the target of an SRV record unless it is a plain name.
  const bool is_plain = !literal.empty() && client::is_plain_name(instance);
  const std::string plain = is_plain ? literal : below(client::label_for(instance));
  if (plain.empty() && literal.empty()) return fail("has a name that is too long for DNS");

  std::vector<Record> records;
  const auto add = [&](const std::string& owner, const Record& like, Rank rank) {
    if (owner.empty() || (like.type == KNOT_RRTYPE_SRV && endpoint.port == 0)) return;
    records.push_back({owner, like.type, like.data, hints.ttl, rank});
  };
  const Record address = address_record(endpoint);
  if (address.data.empty()) return fail("has a host name that DNS cannot carry");
  const bool is_host = address.type == kHostAlias;
  const std::string& target = is_host ? address.data : plain.empty() ? literal : plain;
  const Record port = port_record(hints, record.port, target);
  add(names->addresses, address, Rank::kOwn);
  add(plain, address, Rank::kOwn);
  // The key of an agent's instance also names its node, but its clients know only its id.
  const bool has_id = record.is_of_agent && client::is_plain_name(record.id);
  if (!is_plain) add(has_id ? below(record.id) : literal, address, Rank::kOwn);
  add(names->ports, port, Rank::kOwn);
  add(names->addresses, port, Rank::kBesideAddresses);
  for (const std::string_view tag : record.tags) {
    // Programs also keep settings in tags, such as traefik.enable=true.
    if (!client::is_plain_name(tag)) continue;
    const std::string tagged = below(tag);
    add(tagged, address, Rank::kSpare);
    add(tagged, port, Rank::kSpare);
    add(wire_name(fmt::format("_{}._{}.{}", name.service, tag, domain)), port, Rank::kSpare);
  }
  if (!is_host) {
    records.emplace_back(pointer_record(settings, address, target)).ttl = hints.ttl;
  }
  return records;
}

}  // namespace

ResolverHints ResolverHints::for_instance(const client::Record& instance, client::Health health,
                                          bool details) {
  // Consul's API writes the JSON itself, so its fields cannot mean something else.
  if (!details && !instance.is_registered) return {};
  const bool warns = health == client::Health::kWarning;
  return {instance.priority, warns ? instance.warning_weight : instance.weight, instance.dns_ttl_s};
}

Result<ServiceNames> ServiceNames::of(std::string_view service, std::string_view domain) {
  ServiceNames names{wire_name(fmt::format("{}.{}", service, domain)),
                     wire_name(fmt::format("_{}._tcp.{}", service, domain))};
  // With an escape or a wildcard, an instance could answer for another service.
  if (names.addresses.empty() || names.ports.empty() ||
      service.find_first_of("\\*") != std::string_view::npos) {
    return fail(
        "has a service name that DNS cannot carry; use up to 62 letters, digits and dashes");
  }
  return names;
}

ParsedRecords records_of_instance(const Settings& settings, const client::Record& instance,
                                  client::Health health) {
  auto records =
      client::InstanceName::of(instance.key.substr(instance.prefix_bytes), instance.element())
          .and_then([&](const auto& name) { return records_of(settings, name, instance, health); });
  if (!records) return {{}, records.error().message};
  return {std::move(*records)};
}

ParsedRecords parse_instance(const Settings& settings, const client::Change& change,
                             size_t prefix_bytes) {
  const std::string_view path = std::string_view(change.item.first).substr(prefix_bytes);
  if (path.starts_with(kHealthFolder) || path.starts_with(kNodesFolder)) return {};
  const auto source = client::Record::Source::of(change, prefix_bytes);
  const auto record = client::Record::parse(settings.layout, source);
  if (record != nullptr && record->is_instance()) {
    return records_of_instance(settings, *record, client::Health::kPassing);
  }
  const Result<Endpoint> endpoint = client::parse_endpoint(source.value);
  const bool has_address =
      endpoint && (endpoint->port != 0 || endpoint->kind != Endpoint::Kind::kName);
  if (!has_address && client::is_index(path)) return {};
  const std::string field = change.item.second.value_or("");
  const Status why = client::InstanceName::of(path, field).and_then([&](const auto&) {
    return endpoint.and_then([&](const Endpoint& where) {
      return client::check_instance(settings.layout.rule, path, source.value, where);
    });
  });
  return {{}, why ? "is not an instance" : why.error().message};
}

}  // namespace kvorum::dns
