#include "frontend/dns/consul_domain.h"

#include <algorithm>

#include "base/parse_number.h"
#include "base/percent_escapes.h"
#include "base/split.h"
#include "frontend/dns/consul/consul_lookup.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/record_data.h"

namespace kvorum::dns {

namespace {

constexpr std::string_view kServiceTtlOption = "ttl.";

std::string escaped_option(std::string_view text) {
  return percent_escaped(
      text, [](char c) { return c > ' ' && c <= '~' && c != '%' && c != '&' && c != '='; });
}

// False if the option needs a number, and `value` is none.
bool set_option(ConsulDnsOptions& options, std::string_view name, const std::string& value) {
  const std::optional<uint32_t> parsed = parse_number<uint32_t>(value);
  bool is_valid = true;
  const auto number = [&] {
    is_valid = parsed.has_value();
    return parsed.value_or(0);
  };
  if (name == "domain") options.domain = value;
  if (name == "alt_domain") options.alt_domain = value;
  if (name == "datacenter") options.datacenter = value;
  if (name == "node_ttl") options.node_ttl = std::chrono::seconds(number());
  if (name == "only_passing") options.only_passing = number() != 0;
  if (name == "enable_truncate") options.enable_truncate = number() != 0;
  if (name == "udp_answer_limit") options.udp_answer_limit = number();
  if (name == "a_record_limit") options.a_record_limit = number();
  if (name == "has_recursors") options.has_recursors = number() != 0;
  if (name == "soa_refresh") options.soa.refresh_s = number();
  if (name == "soa_retry") options.soa.retry_s = number();
  if (name == "soa_expire") options.soa.expire_s = number();
  if (name == "soa_min_ttl") options.soa.min_ttl_s = number();
  if (name == "additional_node_meta") options.additional_node_meta = number() != 0;
  if (name.starts_with(kServiceTtlOption)) {
    options.service_ttl[std::string(name.substr(kServiceTtlOption.size()))] =
        std::chrono::seconds(number());
  }
  return is_valid;
}

}  // namespace

// line = name "=" value {"&" name "=" value}, with other bytes than printable ones as in a URL
std::string ConsulDnsOptions::encode() const {
  std::string line = fmt::format(
      "domain={}&alt_domain={}&datacenter={}&node_ttl={}&only_passing={:d}&enable_truncate={:d}"
      "&udp_answer_limit={}&a_record_limit={}&has_recursors={:d}"
      "&soa_refresh={}&soa_retry={}&soa_expire={}&soa_min_ttl={}&additional_node_meta={:d}",
      escaped_option(domain), escaped_option(alt_domain), escaped_option(datacenter),
      node_ttl.count(), only_passing, enable_truncate, udp_answer_limit, a_record_limit,
      has_recursors, soa.refresh_s, soa.retry_s, soa.expire_s, soa.min_ttl_s, additional_node_meta);
  for (const auto& [service, ttl] : service_ttl) {
    line += fmt::format("&{}{}={}", kServiceTtlOption, escaped_option(service), ttl.count());
  }
  return line;
}

Result<ConsulDnsOptions> ConsulDnsOptions::decode(std::string_view line) {
  ConsulDnsOptions options;
  while (!line.empty()) {
    const std::string_view pair = take_until(line, '&');
    const size_t mark = pair.find('=');
    const auto name = strictly_percent_decoded(pair.substr(0, mark));
    const auto value = strictly_percent_decoded(pair.substr(mark + 1));
    if (mark == std::string_view::npos || !name || !value || !set_option(options, *name, *value)) {
      return fail("the DNS option '{}' is malformed", escaped_option(pair.substr(0, mark)));
    }
  }
  if (Status s = options.check(); !s) return tl::unexpected(s.error());
  return options;
}

Status ConsulDnsOptions::check() const {
  // Leaves room for the labels of an IPv6 address and a datacenter.
  constexpr size_t kDomainBytesMax = 128;
  for (const std::string* each : {&domain, &alt_domain}) {
    if (each == &alt_domain && each->empty()) continue;
    if (each->size() <= kDomainBytesMax && !plain_name(*each).empty()) continue;
    return fail("'{}' cannot be the domain for DNS: use up to {} letters, digits, dashes and dots",
                escaped_option(*each), kDomainBytesMax);
  }
  const auto is_valid = [](std::chrono::seconds ttl) {
    return ttl.count() >= 0 && ttl.count() <= kTtlMax;
  };
  if (is_valid(node_ttl) && is_valid(std::chrono::seconds(soa.min_ttl_s)) &&
      std::ranges::all_of(service_ttl, [&](const auto& row) { return is_valid(row.second); })) {
    return ok();
  }
  return fail("a TTL for DNS must be between 0 and {} seconds", kTtlMax);
}

struct ConsulDomain::Parts {
  Query query;
  Message message;
  ConsulLookup lookup;
};

ConsulDomain::ConsulDomain() : parts_(std::make_unique<Parts>()) {}

ConsulDomain::~ConsulDomain() = default;

std::string ConsulDomain::answer(std::string_view query, ReplyLimit limit,
                                 const client::Registry& registry, const ConsulDnsOptions& options,
                                 MaySee may_see) {
  // Relay adds its cookie to the reply.
  constexpr size_t kCookieBytes = 28;
  auto& [parsed, message, lookup] = *parts_;
  if (!is_request(query)) return {};
  const bool is_valid = parsed.parse(query);
  const bool edns = is_valid && knot_pkt_has_edns(parsed.packet());
  size_t bytes_max = std::max<size_t>(limit.bytes_max, KNOT_WIRE_MIN_PKTSIZE);
  if (!limit.tcp && is_valid) bytes_max = std::min(bytes_max, parsed.offered_udp_bytes());
  if (edns && knot_pkt_edns_option(parsed.packet(), KNOT_EDNS_OPTION_COOKIE) != nullptr) {
    bytes_max -= kCookieBytes;
  }
  message.begin_reply(parsed, bytes_max, edns ? std::optional<std::string_view>("") : std::nullopt);
  if (!is_valid) return std::string(message.finish(KNOT_RCODE_FORMERR));
  if (const uint16_t code = parsed.objection()) return std::string(message.finish(code));
  if (parsed.is_transfer()) return std::string(message.finish(KNOT_RCODE_NOTIMPL));
  const ConsulDomains domains(options);
  lookup.find({registry, options, domains, may_see, limit.tcp}, parsed, parsed.name(), message);
  return std::string(message.finish(lookup.write(message)));
}

}  // namespace kvorum::dns
