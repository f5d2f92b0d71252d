#include "frontend/dns/message.h"

#include <algorithm>
#include <cstring>

#include "base/check.h"
#include "frontend/dns/consul/sections.h"
#include "frontend/dns/knot.h"

namespace kvorum::dns {

namespace {

constexpr uint16_t kUdpBytesMax = 4096;
constexpr uint16_t kAdvertisedUdpBytes = 1232;

Packet new_packet() {
  Packet packet(knot_pkt_new(nullptr, kMessageBytesMax, nullptr));
  CHECK(packet != nullptr);
  return packet;
}

std::optional<uint32_t> serial_in(const knot_pkt_t* packet, knot_section_t which) {
  const knot_pktsection_t* section = knot_pkt_section(packet, which);
  if (section->count == 0) return std::nullopt;
  const knot_rrset_t* soa = knot_pkt_rr(section, 0);
  if (soa->type != KNOT_RRTYPE_SOA || soa->rrs.rdata->len == 0) return std::nullopt;
  return knot_soa_serial(soa->rrs.rdata);
}

}  // namespace

bool is_request(std::string_view bytes) {
  return bytes.size() >= KNOT_WIRE_HEADER_SIZE && knot_wire_get_qr(octets_of(bytes)) == 0;
}

void FreePacket::operator()(knot_pkt* packet) const {
  knot_pkt_free(packet);
}

Query::Query() : packet_(new_packet()) {}

bool Query::parse(std::string_view bytes) {
  knot_pkt_clear(packet_.get());
  packet_->qname_size = 0;
  packet_->size = bytes.copy(reinterpret_cast<char*>(packet_->wire), kMessageBytesMax);
  return knot_pkt_parse(packet_.get(), KNOT_PF_NULL) == KNOT_EOK && packet_->qname_size > 0;
}

std::string_view Query::name() const {
  return view_of(packet_->lower_qname, packet_->qname_size);
}

uint16_t Query::type() const {
  return knot_pkt_qtype(packet());
}

bool Query::is_transfer() const {
  return type() == KNOT_RRTYPE_AXFR || type() == KNOT_RRTYPE_IXFR;
}

uint16_t Query::objection(bool may_update) const {
  if (packet_->opt_rr != nullptr && knot_edns_get_version(packet_->opt_rr) != 0)
    return KNOT_RCODE_BADVERS;
  if (knot_wire_get_opcode(packet_->wire) != KNOT_OPCODE_QUERY && !may_update)
    return KNOT_RCODE_NOTIMPL;
  return knot_pkt_qclass(packet()) == KNOT_CLASS_IN ? KNOT_RCODE_NOERROR : KNOT_RCODE_REFUSED;
}

size_t Query::offered_udp_bytes() const {
  constexpr size_t kDatagramBytesMax = 65'507;
  const size_t offered = packet_->opt_rr == nullptr ? 0 : knot_edns_get_payload(packet_->opt_rr);
  return std::clamp<size_t>(offered, KNOT_WIRE_MIN_PKTSIZE, kDatagramBytesMax);
}

size_t Query::udp_bytes_max() const {
  return std::min<size_t>(offered_udp_bytes(), kUdpBytesMax);
}

std::optional<uint32_t> Query::known_serial() const {
  return type() == KNOT_RRTYPE_IXFR ? serial_in(packet(), KNOT_AUTHORITY) : std::nullopt;
}

std::optional<uint32_t> Query::answered_serial() const {
  return type() == KNOT_RRTYPE_SOA ? serial_in(packet(), KNOT_ANSWER) : std::nullopt;
}

Message::Message() : packet_(new_packet()), record_(kMessageBytesMax / sizeof(uint16_t)) {}

void Message::begin_reply(const Query& query, size_t bytes_max,
                          std::optional<std::string_view> options) {
  knot_pkt_clear(packet_.get());
  packet_->max_size = bytes_max;
  CHECK(knot_pkt_init_response(packet_.get(), query.packet()) == KNOT_EOK);
  options_ = options;
  dnssec_ok_ = options && knot_pkt_has_dnssec(query.packet());
  full_ = false;
  if (options)
    knot_pkt_reserve(packet_.get(), static_cast<uint16_t>(KNOT_EDNS_MIN_SIZE + options->size()));
}

void Message::begin_again(const Query& query) {
  begin_reply(query, packet_->max_size, options_);
}

void Message::begin_soa_query(std::string_view zone, uint16_t id) {
  knot_pkt_clear(packet_.get());
  options_.reset();
  full_ = false;
  knot_wire_set_id(packet_->wire, id);
  CHECK(knot_pkt_put_question(packet_.get(), octets_of(zone), KNOT_CLASS_IN, KNOT_RRTYPE_SOA) ==
        KNOT_EOK);
}

void Message::begin_notify(std::string_view zone, uint16_t id) {
  begin_soa_query(zone, id);
  knot_wire_set_opcode(packet_->wire, KNOT_OPCODE_NOTIFY);
  set_authoritative();
}

void Message::begin_authority() {
  knot_pkt_begin(packet_.get(), KNOT_AUTHORITY);
}

void Message::begin_additional() {
  knot_pkt_begin(packet_.get(), KNOT_ADDITIONAL);
}

void Message::add(std::string_view owner, uint16_t type, uint32_t ttl, std::string_view data) {
  full_ = full_ || !put(owner, type, KNOT_CLASS_IN, ttl, data);
}

bool Message::put(std::string_view owner, uint16_t type, uint16_t record_class, uint32_t ttl,
                  std::string_view data) {
  const auto size = static_cast<uint16_t>(data.size());
  auto* record = reinterpret_cast<knot_rdata_t*>(record_.data());
  knot_rdata_init(record, size, octets_of(data));
  knot_rrset_t set;
  knot_rrset_init(&set, const_cast<uint8_t*>(octets_of(owner)), type, record_class, ttl);
  set.rrs = {1, static_cast<uint32_t>(knot_rdata_size(size)), record};
  const bool asked =
      owner.size() > 1 && owner == view_of(packet_->lower_qname, packet_->qname_size);
  const uint16_t hint = asked ? KNOT_COMPR_HINT_QNAME : KNOT_COMPR_HINT_NONE;
  return knot_pkt_put(packet_.get(), hint, &set, KNOT_PF_NOTRUNC) == KNOT_EOK;
}

void Message::append(const Sections& sections) {
  for (const auto section : {Sections::kAnswer, Sections::kAuthority, Sections::kAdditional}) {
    const std::string_view bytes = sections.bytes(section);
    CHECK(bytes.size() <= free_bytes());
    packet_->size += bytes.copy(reinterpret_cast<char*>(packet_->wire + size()), bytes.size());
    uint8_t* count = packet_->wire + KNOT_WIRE_OFFSET_ANCOUNT + sizeof(uint16_t) * section;
    knot_wire_write_u16(count,
                        static_cast<uint16_t>(knot_wire_read_u16(count) + sections.count(section)));
  }
}

size_t Message::free_bytes() const {
  return room() - packet_->reserved;
}

void Message::set_recursion_available() {
  knot_wire_set_ra(packet_->wire);
}

size_t Message::size() const {
  return packet_->size;
}

size_t Message::answers() const {
  return knot_wire_get_ancount(packet_->wire);
}

size_t Message::room() const {
  return packet_->max_size - packet_->size;
}

void Message::set_authoritative() {
  knot_wire_set_aa(packet_->wire);
}

void Message::set_truncated() {
  knot_wire_set_tc(packet_->wire);
}

std::string_view Message::finish(uint16_t code) {
  knot_wire_set_rcode(packet_->wire, static_cast<short>(KNOT_EDNS_RCODE_LO(code)));
  if (options_) {
    knot_pkt_reclaim(packet_.get(), packet_->reserved);
    begin_additional();
    // RFC 6891 6.1.3: the TTL holds the upper bits of the code, the version and the flags.
    const uint32_t ttl = uint32_t{code} >> 4 << 24 | (dnssec_ok_ ? 1U << 15 : 0);
    put({"\0", 1}, KNOT_RRTYPE_OPT, kAdvertisedUdpBytes, ttl, *options_);
  }
  return view_of(packet_->wire, packet_->size);
}

}  // namespace kvorum::dns
