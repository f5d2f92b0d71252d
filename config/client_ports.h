// What the options demand of every client that comes over TCP.
#pragma once

#include "config/config.h"

namespace kvorum {

inline bool clients_need_tls(const Config& config) {
  return config.server.port == 0 && config.tls.port != 0;
}

inline bool clients_need_certificates(const Config& config) {
  return clients_need_tls(config) && config.tls.auth_clients == ClientCertificates::kRequired;
}

}  // namespace kvorum
