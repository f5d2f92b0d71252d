// PeerAccess: decides who may use the peer port, from the options, the generated secret and the
// users. The peer port must not let a stranger do what the client port does not. Any thread.
#pragma once

#include <functional>
#include <mutex>
#include <utility>

#include "config/config.h"
#include "node/peers/generated_secret.h"
#include "peer/access.h"

namespace kvorum::server {

// For a node that has no generated secret.
peer::Access access_of(const Config& config);

class PeerAccess {
 public:
  struct Facts {
    peer::Access configured;  // see access_of()
    KeptSecret generated;
    bool has_certificates = false;
    bool awaits_users = true;  // it has started with an agreed secret, and does not know them yet
    bool needs_login = false;  // clients without a password may not do everything

    peer::Access access() const;
  };

  // `changed` gets each new access, in order.
  PeerAccess(Facts facts, std::function<void(const peer::Access&)> changed)
      : facts_(std::move(facts)), changed_(std::move(changed)) {}

  Facts facts() const;
  void change(const std::function<void(Facts&)>& edit);

 private:
  mutable std::mutex mutex_;
  Facts facts_;
  const std::function<void(const peer::Access&)> changed_;
};

}  // namespace kvorum::server
