// The names of users that a client's certificate has, by the option tls.auth_clients_user.
#pragma once

#include <string>
#include <vector>

#include "config/config.h"
#include "net/connection.h"

namespace kvorum::server {

inline std::vector<std::string> certified_users(const net::Connection& connection,
                                                const Config& config) {
  const CertificateUser field = config.tls.auth_clients_user;
  if (field == CertificateUser::kOff) return {};
  if (connection.relays()) return connection.relayed()->certified_users;
  return connection.certified_names(field == CertificateUser::kUri
                                        ? net::CertificateField::kUri
                                        : net::CertificateField::kCommonName);
}

}  // namespace kvorum::server
