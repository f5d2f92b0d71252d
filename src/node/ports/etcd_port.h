// EtcdPort: connects src/frontend/etcd to this node. The control loop calls its public functions.
// Everything else runs on the port's own thread, which never waits for another thread or the disk.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <thread>

#include "frontend/etcd/gateway/gateway.h"
#include "frontend/etcd/service.h"
#include "grpc/server.h"
#include "node/certificates.h"
#include "node/ports/port_memory.h"

namespace kvorum::server {

class EtcdPort final : private etcd::Backend, private Stage {
 public:
  // `serving`: whether the node has finished its start.
  EtcdPort(NodeServices& node, const Certificates& certificates, const std::atomic<bool>& serving);
  ~EtcdPort() override { stop(); }

  static Status check(const Config::Etcd& options);
  Status listen();
  std::shared_ptr<const etcd::Counters> counters() const { return service_.counters(); }
  void start();
  // A planned stop: call this regularly until it returns true. The port sends its clients to other
  // members, and answers the calls that have begun, for at most `patience`.
  bool drain(std::chrono::milliseconds patience);
  void stop();

 private:
  std::unique_ptr<etcd::Link> link_for(const etcd::Client& client, Reads reads) override;
  std::unique_ptr<etcd::Link> own_link() override { return own_link(Reads::kLocal); }
  std::unique_ptr<etcd::Link> own_link(Reads reads);
  int64_t revision() const override;
  void set_watching(bool watching) override { is_watching_.store(watching); }
  uint64_t access_version() const override;
  bool is_ready() const override { return serving_.load(); }
  bool has_leader() const override;
  etcd::Header header(int64_t revision) const override;
  Health health() const override;
  std::optional<etcd::Announcement> announcement() const override;
  bool drain() override;
  void on_applied();

  NodeServices& node_;
  const std::atomic<bool>& serving_;
  const std::shared_ptr<const Config> config_;
  const uint64_t cluster_id_;
  std::atomic<bool> is_watching_{false};
  std::atomic<int64_t> woken_for_{0};  // a revision
  std::optional<Monotonic> drains_until_;
  std::atomic<bool> must_drain_{false};
  std::atomic<bool> is_drained_{false};
  bool is_draining_ = false;
  int64_t seen_revision_ = 0;
  net::EventLoop loop_;
  etcd::Service service_;
  etcd::gateway::Gateway gateway_;
  grpc::Server server_;
  PortMemory memory_;
  std::thread thread_;
};

}  // namespace kvorum::server
