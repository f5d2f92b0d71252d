// How Consul chooses among the tagged addresses of a node or an instance. Any thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "client/registry/record.h"

namespace kvorum::dns {

// The tagged address that replaces the record's own in a query of this type, or nothing. That is
// lan_ipv4 for A, and lan_ipv6 for AAAA. Other types get lan_ipv6, or else lan_ipv4.
std::string_view tagged_host(const client::Record& record, uint16_t type);

}  // namespace kvorum::dns
