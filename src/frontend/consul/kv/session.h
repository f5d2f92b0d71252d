// Session: the definition of one of Consul's sessions, which never changes. No I/O; any thread.
//
//   record = the JSON of a request that creates it, with "lease_ms" and "delay_ms" for the scripts
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace kvorum::consul {

struct Session {
  static constexpr size_t kRecordBytesMax = size_t{64} << 10;
  static constexpr std::string_view kAgentCheck = "serfHealth";

  // From a request or a record. The error is the body of a reply with status 400.
  static Result<Session> parse(std::string_view json);
  // The error is the body of a reply with status 500, as in Consul.
  Status validate() const;
  std::string record() const;
  std::string reply(std::string_view id, uint64_t revision) const;
  // How long it lives without a renewal; 0 is indefinitely.
  int64_t lease_ms() const;
  const std::string& node_name() const { return node.empty() ? agent : node; }

  std::string name;
  std::string node;  // empty for an agent's node, which need not be in the catalog
  std::string behavior = "release";
  std::string ttl;
  std::chrono::nanoseconds lock_delay = std::chrono::seconds(15);
  std::vector<std::string> node_checks;
  std::vector<std::string> service_checks;
  std::string agent;  // without `node`: that of its creator's agent, which has its checks
};

}  // namespace kvorum::consul
