// Asker: asks questions at the peer ports of other nodes. Any thread.
#pragma once

#include <memory>
#include <string_view>

#include "base/published.h"
#include "config/config.h"
#include "identity/actions.h"
#include "node/certificates.h"
#include "peer/access.h"
#include "peer/network.h"

namespace kvorum::server {

inline constexpr std::string_view kWhyClosed =
    "clients need a password and this node lacks the cluster's secret, so the peer port is closed";
inline constexpr std::string_view kHowToOpen =
    "set raft.secret to what RAFT SECRET shows on a member, or to the same long random text on all "
    "nodes";

inline bool has_peer_credentials(const Config& config) {
  return !config.raft.secret.empty() || config.tls.peers;
}

class Asker {
 public:
  Asker(peer::Access access, const Certificates& certificates);

  std::shared_ptr<const peer::Access> access() const { return access_.load(); }
  void set_access(peer::Access access);

  // Blocks for a few seconds at most.
  identity::Answer ask(const identity::Ask& question) const;

 private:
  const Certificates& certificates_;
  Published<peer::Access> access_;
};

}  // namespace kvorum::server
