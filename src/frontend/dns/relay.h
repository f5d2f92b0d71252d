// Relay: the DNS port of an agent, which has no copy of the registry. It passes queries for
// Consul's domains and reverse lookups to its owner, and other queries to the recursors. It limits
// reflection as a node's DNS port does. One event loop; destroy it after the loop's last run.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "frontend/dns/consul_domain.h"
#include "net/address.h"
#include "net/event_loop.h"

namespace kvorum::dns {

class Relay {
 public:
  struct Options {
    ConsulDnsOptions consul;             // the relay uses only its domains
    std::vector<std::string> recursors;  // ip, ip:port or host:port
    // As dns.rate_limit and dns.trusted_networks.
    uint32_t rate_limit = 1000;
    std::vector<std::string> trusted_networks;
    std::chrono::milliseconds ask_timeout{4000};       // then the query gets SERVFAIL
    std::chrono::milliseconds recursor_timeout{2000};  // of each; 0 means this default
    bool shuffles_recursors = false;  // for each query; otherwise they are asked in order
  };

  // Takes the result of ConsulDomain::answer(), or nothing for SERVFAIL. Call it at most once, on
  // the loop's thread. It may be called at once, too late, or after the relay is gone.
  using Done = std::function<void(std::optional<std::string> reply)>;
  using Ask = std::function<void(std::string query, ReplyLimit limit, Done done)>;
  using Warn = std::function<void(std::string_view message)>;

  // At most so many queries wait for the owner, and as many for recursors. More get SERVFAIL.
  static constexpr size_t kWaitingMax = 256;

  Relay(net::EventLoop& loop, Ask ask, Warn warn);
  ~Relay();

  // At the start and at a reload. After an error, the options stay as they were. Blocks to resolve
  // the host names of recursors.
  Status configure(const Options& options);
  // Opens UDP and TCP.
  Status listen(const net::Address& address);

 private:
  class Parts;
  const std::shared_ptr<Parts> parts_;
};

}  // namespace kvorum::dns
