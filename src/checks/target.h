// Target: where one HTTP or TCP check connects, and what it sends there. Any thread.
// Invariant: the user's text cannot end a line of the request, or choose another protocol.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/instance.h"
#include "client/instance_details.h"

namespace kvorum::checks {

struct Target {
  // `endpoint` has no host if the instance has none. The error is the output of the check.
  static Result<Target> of(const client::Check& check, const client::Endpoint& endpoint);

  std::string label;  // for outputs, so without user, password and query
  std::string host;   // to resolve; the URL has the name that a certificate must match
  std::string url;
  std::string method;  // empty: only connect
  std::vector<std::string> headers;
  std::string body;
  bool verifies = true;
  std::chrono::milliseconds timeout{0};
};

}  // namespace kvorum::checks
