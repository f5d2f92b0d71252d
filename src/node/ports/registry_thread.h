// RegistryThread: the thread and event loop of DNS, the Consul port and the health checks, and the
// one model of the registry that they share. The control loop calls its functions. Create those
// parts before start(), and destroy them after stop().
#pragma once

#include <thread>

#include "client/registry/live_registry.h"
#include "net/event_loop.h"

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

 private:
  net::EventLoop loop_;
  client::LiveRegistry registry_;
  std::thread thread_;
};

}  // namespace kvorum::server
