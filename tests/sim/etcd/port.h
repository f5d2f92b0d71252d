// SimEtcdPort: the real etcd::Service of one incarnation of a node, on a stepped loop. Like
// server::EtcdPort, it is a Redis client of the node's real client loops.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "config/runtime_settings.h"
#include "frontend/etcd/service.h"
#include "tests/sim/cluster/loop_stepper.h"
#include "tests/sim/etcd/call.h"

namespace kvorum::server {
struct PortPolicy;
}  // namespace kvorum::server

namespace kvorum::sim {

class SimEtcdPort final : public LoopStepper, private etcd::Backend {
 public:
  SimEtcdPort(Simulation& simulation, Node& node, const RuntimeSettings& settings);
  ~SimEtcdPort() override;

  // The calls of one host share their links. `method` must outlive the call.
  std::shared_ptr<EtcdCall> call(std::string_view method, const std::string& host,
                                 EtcdCall::Receiver receiver);
  void on_applied();

 private:
  class PipeLink;

  net::EventLoop& events() override { return loop_; }
  void feed() override;
  void pass_output() override;

  std::unique_ptr<etcd::Link> link_for(const etcd::Client& client, Reads reads) override;
  std::unique_ptr<etcd::Link> own_link() override;
  int64_t revision() const override;
  void set_watching(bool watching) override { is_watching_ = watching; }
  uint64_t access_version() const override;
  bool is_ready() const override;
  bool has_leader() const override;
  etcd::Header header(int64_t revision) const override;
  Health health() const override;
  std::optional<etcd::Announcement> announcement() const override;

  const RuntimeSettings& settings_;
  bool is_watching_ = false;
  int64_t woken_for_ = 0;
  net::EventLoop loop_{this};
  std::vector<PipeLink*> links_;
  etcd::Service service_;
  std::vector<std::shared_ptr<EtcdCall>> calls_;
};

}  // namespace kvorum::sim
