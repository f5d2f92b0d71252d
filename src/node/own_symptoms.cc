#include "node/own_symptoms.h"

#include <algorithm>

#include "server/client/loop_group.h"
#include "server/health/examination.h"
#include "server/peer_services.h"

namespace kvorum::server {

namespace {

constexpr uint64_t kSpareDiskBytes = uint64_t{1} << 30;
constexpr int64_t kCertificateWarningSeconds = int64_t{14} * 86400;

}  // namespace

replica::Symptoms own_symptoms(const NodeServices& node, const Certificates& certificates,
                               bool serves) {
  using replica::Symptom;
  const replica::NodeState& state = node.state;
  const std::shared_ptr<const Config> config = node.settings.snapshot();
  const bool is_loading =
      !serves || state.joining() || state.consul_loading.load() || state.dns_loading.load();
  // Without a leader, no node is current, and that is a problem of its own.
  const bool trails =
      state.leader_id.load() != 0 && !is_current(state, *config, node.clock.monotonic());
  const bool is_full = state.disk_low.load() || state.log_blocked.load();
  const uint64_t used = state.disk_used_bytes.load();
  const auto now_s = static_cast<int64_t>(node.clock.wall_ms() / 1000);
  const auto expires_soon = [now_s](const Certificates::Expiry& expiry) {
    return expiry.unix_s - now_s < kCertificateWarningSeconds;
  };
  replica::Symptoms found;
  found.set(Symptom::kNotReady, is_loading || trails);
  found.set(Symptom::kWritesRefused, is_full);
  found.set(Symptom::kDiskLow,
            !is_full && used != 0 && state.disk_free_bytes.load() < used + kSpareDiskBytes);
  found.set(Symptom::kStoreDamaged, state.scrub.damaged.load());
  found.set(Symptom::kLostWrites, state.members_with_lost_entries.load() != 0);
  found.set(Symptom::kRivalClusters, !node.peers.rivals().empty());
  found.set(Symptom::kPeerPortClosed, node.peers.is_closed() && state.has_peers.load());
  found.set(Symptom::kAuditFailing, state.audit_failing.load());
  found.set(Symptom::kCertificateExpires,
            std::ranges::any_of(certificates.expiries(), expires_soon));
  found.set(Symptom::kTooManyClients,
            uint64_t{node.loops.clients().load()} * 10 > uint64_t{config->server.max_clients} * 9);
  found.set(Symptom::kKeysUnreadable,
            state.consul_cannot_load.load() || state.dns_cannot_load.load());
  return found;
}

}  // namespace kvorum::server
