// Queries and replies as text, for the tests of Consul's domain and of the relay.
#pragma once

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "client/registry/registry.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/message.h"
#include "frontend/dns/record_data.h"
#include "frontend/dns/records.h"

namespace kvorum::dns {

using Texts = std::vector<std::string>;

inline std::string query_of(std::string_view name, uint16_t type = KNOT_RRTYPE_A,
                            uint16_t udp_bytes = 0, const std::string& cookie = {}) {
  std::string query = wire_u32(0x12340100) + wire_u32(1 << 16) + wire_u32(udp_bytes > 0 ? 1 : 0);
  query += wire_name(name) + wire_u16(type) + wire_u16(KNOT_CLASS_IN);
  if (udp_bytes == 0) return query;
  const auto sized = [](const std::string& bytes) {
    return wire_u16(static_cast<uint16_t>(bytes.size())) + bytes;
  };
  return query + '\0' + wire_u16(KNOT_RRTYPE_OPT) + wire_u16(udp_bytes) + wire_u32(0) +
         sized(cookie.empty() ? "" : wire_u16(KNOT_EDNS_OPTION_COOKIE) + sized(cookie));
}

struct Reply {
  explicit Reply(std::string_view bytes) : size(bytes.size()) {
    Query parsed;
    if (bytes.size() < KNOT_WIRE_HEADER_SIZE || !parsed.parse(bytes)) return;
    const knot_pkt_t* packet = parsed.packet();
    code = knot_pkt_ext_rcode(packet);
    truncated = knot_wire_get_tc(packet->wire) != 0;
    recurses = knot_wire_get_ra(packet->wire) != 0;
    const knot_pktsection_t* section = knot_pkt_section(packet, KNOT_ANSWER);
    for (uint16_t at = 0; at < section->count; ++at) {
      const knot_rrset_t& record = *knot_pkt_rr(section, at);
      const auto data = view_of(record.rrs.rdata->data, record.rrs.rdata->len);
      answers.push_back(fmt::format("{} {}", record.ttl, data_text(record.type, data).value()));
    }
    std::ranges::sort(answers);
    additional = knot_pkt_section(packet, KNOT_ADDITIONAL)->count;
    if (uint8_t* option = knot_pkt_edns_option(packet, KNOT_EDNS_OPTION_COOKIE)) {
      cookie = view_of(knot_edns_opt_get_data(option), knot_edns_opt_get_length(option));
    }
  }

  size_t size;
  int code = -1;  // if it is malformed
  bool truncated = false;
  bool recurses = false;
  Texts answers;  // the TTL and the data
  size_t additional = 0;
  std::string cookie;
};

struct Model {
  void set(const std::string& path, const std::string& value) {
    registry.apply({client::Change::Kind::kSet, 1, {"services/" + path, std::nullopt}, value});
  }
  void add_instances(const std::string& service, int count) {
    for (int at = 0; at < count; ++at) {
      set(fmt::format("{}/{}", service, at), fmt::format("10.0.{}.{}:80", at / 256, at % 256));
    }
  }

  client::Registry registry{{"services/", InstanceRule::kAuto, "kvorum", 6379}};
};

}  // namespace kvorum::dns
