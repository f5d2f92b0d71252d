// RegistryThread: the thread and event loop of DNS, the Consul port and the health checks, and the
// one model of the registry that they share. The control loop calls its functions. Create those
// parts before start(), and destroy them after stop().
#pragma once

#include <memory>
#include <thread>

#include "client/registry/live_registry.h"
#include "net/event_loop.h"
#include "net/timer.h"
#include "node/ports/port_memory.h"
#include "node/ports/registry_counters.h"

namespace kvorum::server {

struct NodeServices;

class RegistryThread {
 public:
  explicit RegistryThread(NodeServices& node);
  ~RegistryThread() { stop(); }

  void start();
  void stop();

  net::EventLoop& loop() { return loop_; }
  // It is read as services.user.
  client::LiveRegistry& registry() { return registry_; }
  PortMemory& memory() { return memory_; }
  const std::shared_ptr<RegistryCounters>& counters() const { return counters_; }

 private:
  void sample();

  net::EventLoop loop_;
  client::LiveRegistry registry_;
  PortMemory memory_;
  const std::shared_ptr<RegistryCounters> counters_ = std::make_shared<RegistryCounters>();
  net::Timer sample_timer_{loop_, [this] { sample(); }};
  std::thread thread_;
};

}  // namespace kvorum::server
