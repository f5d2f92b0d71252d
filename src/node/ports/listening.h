// Opens a front end's port on the hosts of its `bind` option.
#pragma once

#include <string>
#include <vector>

#include "base/letter_case.h"
#include "base/logger.h"
#include "base/result.h"
#include "net/address.h"

namespace kvorum::server {

// `name` is that of the port, and in lower case that of its options. Each address that was opened
// is logged after `notice`. A host that begins with "-" may fail.
template <class Options, class Service>
Status listen_on(std::string_view name, const Options& options, Service& service,
                 std::string_view notice) {
  std::vector<net::Address> addresses;
  for (const std::string& host : options.bind) {
    const bool optional = host.starts_with('-');
    const net::Address address{host.substr(optional ? 1 : 0), options.port, {}};
    Status opened = service.listen(address);
    if (!opened && !optional) return opened;
    if (opened) addresses.push_back(address);
  }
  if (addresses.empty()) {
    return fail("the {} port has no address to listen on: check {}.bind", name, lower_case(name));
  }
  for (const net::Address& address : addresses) log_info("{}{}", notice, address.text());
  return ok();
}

}  // namespace kvorum::server
