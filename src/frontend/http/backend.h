// Backend: what the HTTP port needs from its node. Called on the HTTP thread; no call may block.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/audit.h"
#include "client/registry/layout.h"
#include "net/address.h"
#include "net/fd.h"

namespace kvorum::http {

// The answers of the probes: see docs/reference/metrics.md.
struct Health {
  bool alive = false;
  bool ready = false;
  bool ready_for_eventual_reads = false;
  bool leader = false;
  bool replica = false;
};

class Backend {
 public:
  using Scraped = std::function<void(const std::string&)>;

  virtual ~Backend() = default;
  virtual Health health() const = 0;
  virtual client::RegistryLayout registry_layout() const = 0;
  // For the keys that DNS skips.
  virtual Result<std::shared_ptr<client::Audit>> audit_dns() const = 0;
  // Calls `done` soon, on the HTTP thread, with the metrics in Prometheus' text format.
  virtual void scrape(Scraped done) = 0;
  // Whether the command may change data.
  virtual bool may_write(const std::vector<std::string>& command) const = 0;
  // Whether it changes the login or the protocol, or does not have exactly one reply.
  virtual bool needs_connection(const std::vector<std::string>& command) const = 0;
  // Serves RESP on `socket` as if `client` had connected directly.
  virtual void accept(net::Fd socket, const net::Endpoints& client) = 0;
};

}  // namespace kvorum::http
