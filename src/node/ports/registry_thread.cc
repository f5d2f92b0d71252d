#include "node/ports/registry_thread.h"

#include <pthread.h>

#include <algorithm>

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
                registry_layout_of(*node.settings.snapshot())),
      memory_(node, loop_) {
  if (node.settings.snapshot()->http.port != 0) sample_timer_.once({});
}

// Sampling takes at most 1% of the thread's time.
void RegistryThread::sample() {
  const SystemClock clock;
  const Monotonic start = clock.monotonic();
  counters_->sample(registry_.is_loaded() ? &registry_.registry() : nullptr);
  const auto pause =
      std::chrono::ceil<std::chrono::milliseconds>(100 * (clock.monotonic() - start));
  sample_timer_.once(std::max(pause, std::chrono::milliseconds(1000)));
}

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
