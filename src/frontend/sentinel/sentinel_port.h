// SentinelPort: the entry point of the Sentinel front end. Its connections are sessions of the
// client loops, with their own commands, password and channels. It must outlive the loops.
#pragma once

#include <optional>

#include "command/table.h"
#include "config/config.h"
#include "net/address.h"
#include "server/session/port_policy.h"

namespace kvorum::server {

class LoopGroup;
struct Topology;

class SentinelPort {
 public:
  // Shares the rows about the connection with `data_table`. `config` must outlive this.
  SentinelPort(const Config& config, const command::CommandTable& data_table);
  SentinelPort(const SentinelPort&) = delete;
  SentinelPort& operator=(const SentinelPort&) = delete;

  const PortPolicy& policy() const { return policy_; }
  // Tells the subscribers what has changed. One thread at a time.
  void announce(const Topology& before, const Topology& now, LoopGroup& loops);

 private:
  const Config& config_;
  command::CommandTable table_;
  const PortPolicy policy_;
  std::optional<net::Address> last_master_;
};

}  // namespace kvorum::server
