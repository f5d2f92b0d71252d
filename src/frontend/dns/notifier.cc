#include "frontend/dns/notifier.h"

#include "frontend/dns/knot.h"

namespace kvorum::dns {

namespace {

constexpr unsigned kNotifyAttemptsMax = 5;

}  // namespace

void Notifier::send_due(NameTree& tree, Monotonic now, const Send& send) {
  for (const std::string& zone : tree.take_changed_zones()) {
    for (size_t i = 0; i < settings_.secondaries.size(); ++i) {
      notices_[{zone, i}] = {++last_id_};
      steps_.zone_changed(tree, {zone, i}, now);
    }
  }
  for (const Recipient& recipient : steps_.advance(tree, now, send))
    notices_[recipient] = {++last_id_};
  for (auto& [recipient, notice] : notices_) {
    if (notice.due > now) continue;
    notice.due = now + std::chrono::seconds(1 << notice.attempts++);
    const auto& [zone, secondary] = recipient;
    const NameNode* apex = tree.find(zone);
    if (apex == nullptr || !apex->is_apex()) continue;
    const auto step = steps_.step_for(zone, settings_.secondaries[secondary]);
    message_.begin_notify(zone, notice.id);
    message_.add(zone, KNOT_RRTYPE_SOA, 0, tree.soa(*apex, step.value_or(tree.serial())));
    std::string bytes(message_.finish(KNOT_RCODE_NOERROR));
    notice.signer = Signer(settings_.key.get());
    notice.signer.sign_request(bytes);
    send(settings_.secondaries[secondary], bytes);
  }
  std::erase_if(notices_,
                [](const auto& row) { return row.second.attempts == kNotifyAttemptsMax; });
}

void Notifier::receive(const net::SocketAddress& peer, std::string_view bytes, Monotonic now) {
  if (bytes.size() < KNOT_WIRE_HEADER_SIZE || !knot_wire_get_qr(octets_of(bytes))) return;
  if (!settings_.is_secondary(peer) || !reply_.parse(bytes)) return;
  if (knot_wire_get_opcode(octets_of(bytes)) == KNOT_OPCODE_QUERY)
    return steps_.receive(peer, reply_, now);
  for (size_t i = 0; i < settings_.secondaries.size(); ++i) {
    const auto notice = notices_.find({std::string(reply_.name()), i});
    if (notice != notices_.end() && notice->second.id == knot_wire_get_id(octets_of(bytes)) &&
        notice->second.signer.accepts_reply(reply_)) {
      notices_.erase(notice);
    }
  }
}

}  // namespace kvorum::dns
