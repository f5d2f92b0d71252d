// Opens a front end's port on the hosts of its `bind` option.
#pragma once

#include <string>
#include <vector>

#include "base/function_ref.h"
#include "base/result.h"
#include "net/address.h"

namespace kvorum::server {

// Returns the addresses that were opened. A host that begins with "-" may fail.
inline Result<std::vector<net::Address>> listen_on(const std::vector<std::string>& hosts,
                                                   uint16_t port,
                                                   FunctionRef<Status(const net::Address&)> open) {
  std::vector<net::Address> addresses;
  for (const std::string& host : hosts) {
    const bool optional = host.starts_with('-');
    const net::Address address{host.substr(optional ? 1 : 0), port, {}};
    const Status opened = open(address);
    if (!opened && !optional) return tl::unexpected(opened.error());
    if (opened) addresses.push_back(address);
  }
  return addresses;
}

}  // namespace kvorum::server
