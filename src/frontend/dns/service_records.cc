#include "frontend/dns/service_records.h"

#include <arpa/inet.h>

#include "client/instance.h"
#include "frontend/dns/knot.h"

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

Result<std::vector<Record>> records_of(const Settings& settings, const client::InstanceName& name,
                                       const Endpoint& endpoint) {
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

  const auto [unused, type, data, ttl] = address_record(endpoint);
  std::vector<Record> records{{names->addresses, type, data}};
  if (!plain.empty()) records.push_back({plain, type, data});
  if (!is_plain && !literal.empty()) records.push_back({literal, type, data});
  if (type == kHostAlias && settings.instances == InstanceRule::kPlain) records.clear();
  if (endpoint.port == 0) return records;
  const std::string& target = type == kHostAlias ? data : plain.empty() ? literal : plain;
  records.push_back({names->ports, KNOT_RRTYPE_SRV,
                     wire_u16(1) + wire_u16(1) + wire_u16(endpoint.port) + target});
  return records;
}

}  // namespace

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

ParsedRecords parse_instance(const Settings& settings, std::string_view path,
                             std::string_view field, std::string_view value) {
  const Result<Endpoint> endpoint = client::parse_endpoint(value);
  const bool has_address =
      endpoint && (endpoint->port != 0 || endpoint->kind != Endpoint::Kind::kName);
  if (!has_address && client::is_index(path)) return {};
  auto records = client::InstanceName::of(path, field).and_then([&](const auto& name) {
    return endpoint.and_then([&](const Endpoint& where) {
      return client::check_instance(settings.instances, path, field, value, where).and_then([&] {
        return records_of(settings, name, where);
      });
    });
  });
  if (!records) return {{}, records.error().message};
  return {std::move(*records)};
}

}  // namespace kvorum::dns
