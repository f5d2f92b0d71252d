#include "node/ports/registry_thread.h"

#include <pthread.h>

#include "base/compartment.h"
#include "node/ports/registry_access.h"
#include "server/node_services.h"

namespace kvorum::server {

namespace {

client::RegistryLayout registry_layout_of(const Config& config) {
  return {config.services.prefix, config.services.instances, config.consul.node_name,
          config.server.port};
}

}  // namespace

RegistryThread::RegistryThread(NodeServices& node)
    : registry_(loop_, registry_access(node, "registry"),
                registry_layout_of(*node.settings.snapshot())) {}

void RegistryThread::start() {
  thread_ = start_thread([this] { loop_.run(); });
  pthread_setname_np(thread_.native_handle(), "registry");
}

void RegistryThread::stop() {
  if (!thread_.joinable()) return;
  loop_.stop();
  thread_.join();
}

}  // namespace kvorum::server
