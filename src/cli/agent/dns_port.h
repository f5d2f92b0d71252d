// DnsPort: Consul's DNS on this machine. A member answers each query for Consul's domains, with the
// options of this agent's files. Used by the agent's loop; destroy it after the loop's last run.
#pragma once

#include <list>
#include <memory>

#include "cli/agent/parts.h"
#include "frontend/dns/relay.h"

namespace kvorum::cli::agent {

dns::Relay::Options relay_options_of(const AgentFiles::Dns& settings);

class DnsPort {
 public:
  explicit DnsPort(Parts& parts);

  // At the start and at a reload. After an error, nothing has changed.
  Status configure(const AgentFiles::Dns& settings);
  Status listen(const net::Address& address) { return relay_.listen(address); }

 private:
  void ask(std::string query, dns::ReplyLimit limit, dns::Relay::Done done);

  Parts& parts_;
  std::string options_;
  std::list<std::shared_ptr<Cluster::Call>> calls_;
  Monotonic silent_until_{0};
  dns::Relay relay_;
};

}  // namespace kvorum::cli::agent
