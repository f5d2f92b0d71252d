// Session: the definition of one of Consul's sessions, which never changes. No I/O; any thread.
//
//   record = the JSON of a request that creates it, with "lease_ms" and "delay_ms" for the scripts
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace kvorum::consul {

struct Session {
  static constexpr size_t kRecordBytesMax = size_t{64} << 10;

  // Which record had a check when the session began. Another record cannot stand in for it.
  struct Owner {
    std::string node;
    std::string service;  // empty for a check of the node
    bool is_common = false;
  };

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
  std::string node;  // empty for the node of a caller without an agent, which need not exist
  std::string behavior = "release";
  std::string ttl;
  std::chrono::nanoseconds lock_delay = std::chrono::seconds(15);
  std::vector<std::string> node_checks;
  std::vector<std::string> service_checks;
  // The request has filled one of Checks and NodeChecks. Consul keeps the default of the other.
  bool implies_agent_check = false;
  std::string agent;                    // without `node`: that of its creator, which has its checks
  std::map<std::string, Owner> owners;  // by the id of the check
};

}  // namespace kvorum::consul
