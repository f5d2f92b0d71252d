// CheckAddress: the parts of a check's target, split as leniently as Go and so Consul splits them.
// curl_url refuses an empty host, a named port and an @ in a password. Any thread.
//
//   target = [scheme "://" [user "@"]] [host | "[" host "]"] [":" port] [("/" | "?" | "#") ...]
#pragma once

#include <string>
#include <string_view>

namespace kvorum::client {

struct CheckAddress {
  // The parts point into `target`, and are not validated.
  static CheckAddress of(std::string_view target);

  // Whether the host means the machine that runs the check, as an empty one does.
  bool is_local() const;
  // Whether it is only host:port. The port may be a name from /etc/services.
  bool is_host_and_port() const;
  // Only an IPv6 address gets brackets.
  std::string text() const;

  std::string_view scheme;
  std::string_view user;  // with its @
  std::string_view host;  // without brackets
  std::string_view port;
  std::string_view rest;  // the path, query and fragment
};

}  // namespace kvorum::client
