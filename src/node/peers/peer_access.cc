#include "node/peers/peer_access.h"

namespace kvorum::server {

peer::Access access_of(const Config& config) {
  return {verbatim_secret(config, "raft.secret", config.raft.secret), config.server.protected_mode,
          !config.server.requirepass.empty()};
}

peer::Access PeerAccess::Facts::access() const {
  peer::Access access = configured;
  access.clients_need_password |= generated.is_damaged && needs_login && !has_certificates;
  if (!access.secret.empty() || generated.text.empty()) return access;
  // A member without the secret would be locked out. A member certificate proves enough.
  const bool may_demand = generated.is_agreed && !has_certificates;
  const bool is_needed = access.clients_need_password || (may_demand && needs_login);
  access.is_provisional = !is_needed && may_demand && awaits_users;
  (is_needed || access.is_provisional ? access.secret : access.spare_secret) = generated.text;
  return access;
}

PeerAccess::Facts PeerAccess::facts() const {
  const std::lock_guard lock(mutex_);
  return facts_;
}

void PeerAccess::change(const std::function<void(Facts&)>& edit) {
  const std::lock_guard lock(mutex_);
  const peer::Access before = facts_.access();
  edit(facts_);
  if (const peer::Access now = facts_.access(); now != before) changed_(now);
}

}  // namespace kvorum::server
