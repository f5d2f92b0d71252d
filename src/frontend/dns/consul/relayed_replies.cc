#include "frontend/dns/consul/relayed_replies.h"

#include "base/letter_case.h"
#include "client/instance.h"
#include "frontend/dns/knot.h"
#include "frontend/dns/record_data.h"
#include "frontend/dns/records.h"

namespace kvorum::dns {

namespace {

std::string query_bytes(std::string_view id_and_flags, std::string_view question, size_t udp_bytes,
                        bool dnssec_ok) {
  constexpr uint32_t kDnssecOk = 1U << 15;
  std::string query(id_and_flags);
  query.append(wire_u16(1)).append(wire_u32(0)).append(wire_u16(udp_bytes > 0 ? 1 : 0));
  query.append(question);
  if (udp_bytes == 0) return query;
  query.append(1, '\0').append(wire_u16(KNOT_RRTYPE_OPT));
  query.append(wire_u16(static_cast<uint16_t>(udp_bytes)));
  return query.append(wire_u32(dnssec_ok ? kDnssecOk : 0)).append(wire_u16(0));
}

std::string_view data_in(const knot_rrset_t& record) {
  if (record.rrs.count == 0) return {};
  return view_of(record.rrs.rdata->data, record.rrs.rdata->len);
}

}  // namespace

bool is_reply_to(const Query& query, std::string_view reply, Query& parsed) {
  return reply.size() >= KNOT_WIRE_HEADER_SIZE && !is_request(reply) && parsed.parse(reply) &&
         knot_wire_get_id(octets_of(reply)) == knot_wire_get_id(query.packet()->wire) &&
         parsed.name() == query.name() && parsed.type() == query.type();
}

std::string plain_query(const Query& query, size_t udp_bytes) {
  const knot_pkt_t* packet = query.packet();
  return query_bytes(view_of(packet->wire, 2 * sizeof(uint16_t)),
                     view_of(packet->wire + KNOT_WIRE_HEADER_SIZE, knot_pkt_question_size(packet)),
                     udp_bytes, knot_pkt_has_dnssec(packet));
}

std::string query_for(std::string_view name, uint16_t type) {
  constexpr uint32_t kRecursionDesired = 0x0100;
  constexpr size_t kUdpBytes = 1232;
  return query_bytes(wire_u32(kRecursionDesired),
                     std::string(name) + wire_u16(type) + wire_u16(KNOT_CLASS_IN), kUdpBytes,
                     false);
}

std::string unresolved_alias(const Query& reply) {
  const uint16_t type = reply.type();
  if (type != KNOT_RRTYPE_A && type != KNOT_RRTYPE_AAAA && type != KNOT_RRTYPE_ANY) return {};
  const knot_pktsection_t* answers = knot_pkt_section(reply.packet(), KNOT_ANSWER);
  if (answers->count == 0 || knot_wire_get_tc(reply.packet()->wire)) return {};
  const knot_rrset_t& last = *knot_pkt_rr(answers, static_cast<uint16_t>(answers->count - 1));
  return last.type == KNOT_RRTYPE_CNAME ? lower_case(data_in(last)) : std::string();
}

void copy_answers(const Query& reply, Message& message) {
  const knot_pktsection_t* answers = knot_pkt_section(reply.packet(), KNOT_ANSWER);
  for (uint16_t at = 0; at < answers->count; ++at) {
    const knot_rrset_t& record = *knot_pkt_rr(answers, at);
    const uint16_t type = record.type;
    if (type != KNOT_RRTYPE_A && type != KNOT_RRTYPE_AAAA && type != KNOT_RRTYPE_CNAME) continue;
    std::string data(data_in(record));
    if (data.empty() || !make_canonical(type, data)) continue;
    message.add(view_of(record.owner, knot_dname_size(record.owner)), type, record.ttl, data);
  }
}

void add_options(std::string& reply, std::string_view options, size_t bytes_max, Query& scratch) {
  if (options.empty() || reply.size() + options.size() > bytes_max || !scratch.parse(reply)) return;
  const knot_pkt_t* packet = scratch.packet();
  if (packet->opt_rr == nullptr || packet->tsig_rr != nullptr) return;
  const knot_pktsection_t* additional = knot_pkt_section(packet, KNOT_ADDITIONAL);
  const knot_rrset_t& last = *knot_pkt_rr(additional, static_cast<uint16_t>(additional->count - 1));
  if (last.type != KNOT_RRTYPE_OPT || !data_in(last).empty()) return;
  reply.resize(reply.size() - sizeof(uint16_t));
  reply.append(wire_u16(static_cast<uint16_t>(options.size()))).append(options);
}

}  // namespace kvorum::dns
