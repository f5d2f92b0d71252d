// Target: where one probe connects and what it sends there, or which script it runs. Any thread.
// Invariant: the user's text cannot end a line of the request, or choose another protocol.
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "client/instance.h"
#include "client/instance_details.h"

namespace kvorum::checks {

struct Target {
  // `endpoint` has no host if the instance has none. The error is the output of the check.
  static Result<Target> of(const client::Check& check, const client::Endpoint& endpoint);

  // The next request, as Go's client makes it. `first` is the target that the check names.
  Result<Target> redirected(long status, std::string_view location, const Target& first) const;

  client::Check::Kind kind = client::Check::Kind::kTcp;
  std::string label;  // for outputs, so without user, password and query; a script's name
  std::string host;   // to resolve; the URL has the name that a certificate must match
  std::string url;
  std::string server_name;
  std::string method;  // empty: only connect
  std::vector<std::string> headers;
  std::string body;
  bool verifies = true;
  bool follows_redirects = false;
  bool has_own_host_header = false;
  std::chrono::milliseconds timeout{0};
};

}  // namespace kvorum::checks
