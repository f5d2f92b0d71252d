// The policies of the links through which the etcd port is a client of its node.
#pragma once

#include "server/session/port_policy.h"

namespace kvorum::server {

// The port reads replies as they come, and its queries are limited.
constexpr PortPolicy etcd_link_policy(Consistency consistency, bool of_node) {
  return {.login = of_node ? PortPolicy::Login::kNone : PortPolicy::Login::kUsers,
          .of_node = of_node,
          .relays_etcd = true,
          .consistency = consistency,
          .output_limit = OutputBufferLimit{}};
}

inline constexpr PortPolicy kLinearizableEtcdLink =
    etcd_link_policy(Consistency::kLinearizable, false);
inline constexpr PortPolicy kLocalEtcdLink = etcd_link_policy(Consistency::kEventual, false);
inline constexpr PortPolicy kOwnEtcdLink = etcd_link_policy(Consistency::kEventual, true);

}  // namespace kvorum::server
