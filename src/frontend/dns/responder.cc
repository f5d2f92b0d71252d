#include "frontend/dns/responder.h"

#include <algorithm>

#include "frontend/dns/knot.h"
#include "frontend/dns/transfer.h"

namespace kvorum::dns {

namespace {

// One round of checks may already be running, and an expiry takes two more to confirm.
constexpr unsigned kDeferralsMax = 4;
// Compression cannot point further, and the longest record still fits behind this.
constexpr size_t kTransferMessageBytes = 16'000;

// Without an error, the request is unsigned or has the other key.
std::string signature_problem(uint16_t error, std::string_view option) {
  if (error == KNOT_RCODE_BADKEY)
    return fmt::format("its key's name or algorithm is not {}'s", option);
  if (error == KNOT_RCODE_BADSIG) return fmt::format("its key's secret is not that of {}", option);
  if (error == KNOT_RCODE_BADTIME) return "its clock differs by over 5 minutes";
  return fmt::format("it did not sign its request with {}", option);
}

}  // namespace

bool Responder::respond(const Request& request, const View& view, Monotonic now, std::string& out) {
  using Cookie = Guard::Cookie;
  using Verdict = Guard::Verdict;
  if (!is_request(request.bytes)) return true;
  if (request.deferrals == 0 && !request.update_code)
    (request.tcp ? counters_->tcp_requests : counters_->udp_requests).add();
  const uint8_t opcode = knot_wire_get_opcode(octets_of(request.bytes));
  const bool is_update = opcode == KNOT_OPCODE_UPDATE && settings_.update_key;
  const bool parsed = query_.parse(request.bytes);
  edns_ = parsed && knot_pkt_has_edns(query_.packet());
  options_.clear();
  const Cookie cookie = edns_ ? guard_.check_cookie(query_, request.peer, options_) : Cookie::kNone;
  const uint16_t signature_error = signer_.check_request(query_, parsed);
  const bool exempt = request.tcp || cookie == Cookie::kValid || signer_.has_valid_request() ||
                      !settings_.rate_limit.applies_to(request.peer);
  const Verdict verdict = exempt || request.deferrals > 0 ? Verdict::kAnswer : admit(request, now);
  if (verdict == Verdict::kDrop) return true;

  // A forged address must not get more than in the other domains.
  begin(request, exempt && parsed && lookup_.is_consuls(query_.name()));
  uint16_t code = KNOT_RCODE_NOERROR;
  if (!parsed || cookie == Cookie::kMalformed) {
    // RFC 8906 3.1.4: the format of an unknown opcode is unknown too.
    code = opcode == KNOT_OPCODE_QUERY || is_update ? KNOT_RCODE_FORMERR : KNOT_RCODE_NOTIMPL;
    if (is_update) note_failed_update(request.peer, "it is malformed, or too long for UDP");
  } else if (signature_error != 0) {
    note_refusal(request, signature_error);
    code = KNOT_RCODE_NOTAUTH;
  } else if (const uint16_t objection = query_.objection(is_update)) {
    code = objection;
  } else if (verdict == Verdict::kChallenge && cookie == Cookie::kUnverified) {
    code = KNOT_RCODE_BADCOOKIE;
  } else if (verdict == Verdict::kChallenge) {
    message_.set_truncated();
  } else if (is_update) {
    const std::optional<uint16_t> outcome = update(request);
    if (!outcome) return false;
    code = *outcome;
  } else if (view.is_changing) {
    return false;
  } else if (query_.is_transfer() || (query_.type() == KNOT_RRTYPE_SOA && step_for(request))) {
    code = view.catalog != nullptr && !view.is_stale ? transfer(request, view.catalog->tree(), out)
                                                     : uint16_t{KNOT_RCODE_SERVFAIL};
  } else {
    const Lookup::Outcome outcome = lookup_.answer(view, query_, request.tcp, request.arrived, now);
    if (outcome.uncertain && view.waits_for_checks && request.deferrals < kDeferralsMax)
      return false;
    if (outcome.truncated && !request.tcp) message_.set_truncated();
    lookup_.rotate();
    code = outcome.code;
  }
  const size_t before = out.size();
  finish(request, code, out);
  (opcode == KNOT_OPCODE_UPDATE ? counters_->updates : counters_->responses)[code].add();
  if (!exempt && verdict == Verdict::kAnswer) {
    guard_.count_answer(request.peer, out.size() - before, now);
  }
  return true;
}

Guard::Verdict Responder::admit(const Request& request, Monotonic now) {
  const Guard::Verdict verdict = guard_.admit(request.peer, now);
  if (verdict == Guard::Verdict::kAnswer) return verdict;
  last_limited_ = request.peer;
  counters_->limited.add();
  if (verdict == Guard::Verdict::kDrop) counters_->dropped_by_limit.add();
  return verdict;
}

std::optional<uint16_t> Responder::update(const Request& request) {
  if (request.update_code) return request.update_code;
  if (!signer_.is_signed_with(*settings_.update_key)) {
    note_refusal(request, 0);
    return KNOT_RCODE_REFUSED;
  }
  tl::expected<Update, Refusal> parsed = Update::parse(query_, settings_);
  if (!parsed) {
    note_failed_update(request.peer, parsed.error().why);
    return parsed.error().code;
  }
  update_ = std::move(*parsed);
  return std::nullopt;
}

void Responder::note_failed_update(const net::SocketAddress& peer, std::string_view why) {
  refusal_ = fmt::format("a DNS update from {} failed: {}", ip_text(peer), why);
}

void Responder::note_refusal(const Request& request, uint16_t signature_error) {
  if (knot_wire_get_opcode(octets_of(request.bytes)) == KNOT_OPCODE_UPDATE) {
    note_failed_update(request.peer, settings_.update_key
                                         ? signature_problem(signature_error, "dns.update_key")
                                         : "set dns.update_key to allow updates");
  } else if (settings_.is_secondary(request.peer)) {
    refusal_ = fmt::format("DNS refused the secondary {}: {}", ip_text(request.peer),
                           signature_problem(signature_error, "dns.tsig_key"));
  } else if (settings_.update_key) {  // certbot signs its search for the zone
    refusal_ = fmt::format("DNS refused a query from {}: {}", ip_text(request.peer),
                           signature_problem(signature_error, "dns.update_key"));
  }
}

void Responder::begin(const Request& request, bool may_be_large) {
  // Enough for the longest question and a cookie, whatever the length of the key's name.
  constexpr size_t kReplyBytesMin = 340;
  const size_t udp_bytes = !edns_         ? size_t{KNOT_WIRE_MIN_PKTSIZE}
                           : may_be_large ? query_.offered_udp_bytes()
                                          : query_.udp_bytes_max();
  const size_t bytes = (request.tcp ? kMessageBytesMax : udp_bytes) - signer_.reply_bytes();
  message_.begin_reply(query_, std::max(bytes, kReplyBytesMin),
                       edns_ ? std::optional<std::string_view>(options_) : std::nullopt);
}

void Responder::finish(const Request& request, uint16_t code, std::string& out) {
  std::string_view bytes = message_.finish(code);
  if (signer_.has_signed_request()) {
    signed_ = bytes;
    signer_.sign_reply(signed_);
    bytes = signed_;
  }
  if (request.tcp) out += wire_u16(static_cast<uint16_t>(bytes.size()));
  out += bytes;
}

std::optional<uint32_t> Responder::step_for(const Request& request) const {
  return steps_ != nullptr ? steps_->step_for(query_.name(), request.peer) : std::nullopt;
}

uint16_t Responder::transfer(const Request& request, const NameTree& tree, std::string& out) {
  if (!settings_.is_secondary(request.peer)) return KNOT_RCODE_REFUSED;
  if (!request.tcp && query_.type() == KNOT_RRTYPE_AXFR) return KNOT_RCODE_REFUSED;
  if (settings_.key && !signer_.is_signed_with(*settings_.key) &&
      query_.type() != KNOT_RRTYPE_SOA) {
    note_refusal(request, 0);
    return KNOT_RCODE_REFUSED;
  }
  const NameNode* apex = tree.find(query_.name());
  if (apex == nullptr || !apex->is_apex()) return KNOT_RCODE_NOTAUTH;
  bool fits = true;
  const auto emit = [&](std::string_view owner, uint16_t type, uint32_t ttl,
                        std::string_view data) {
    if (!fits) return;
    if (message_.size() > kTransferMessageBytes) {
      finish(request, KNOT_RCODE_NOERROR, out);
      begin(request);
      fits = request.body == nullptr || request.body->fits();
    }
    message_.set_authoritative();
    message_.add(owner, type, ttl, data);
  };
  const std::optional<uint32_t> known = query_.known_serial();
  const bool follows = known && (*known == tree.serial() || is_newer(tree.serial(), *known));
  const uint32_t serial = follows ? tree.serial() : step_for(request).value_or(tree.serial());
  if (request.tcp && query_.type() != KNOT_RRTYPE_SOA) {
    (query_.type() == KNOT_RRTYPE_AXFR ? counters_->axfr : counters_->ixfr).add();
    transfer_zone(settings_, tree, *apex, serial, known, emit);
  } else {  // For IXFR, the SOA alone tells the secondary to use TCP (RFC 1995 2).
    emit(apex->name, KNOT_RRTYPE_SOA, tree.soa_ttl(*apex), tree.soa(*apex, serial));
  }
  if (fits) return KNOT_RCODE_NOERROR;
  // The messages so far are dropped, so the error must be signed as the first one.
  out.clear();
  signer_.check_request(query_, true);
  begin(request);
  return KNOT_RCODE_SERVFAIL;
}

}  // namespace kvorum::dns
