// HttpPort: connects src/frontend/http to this node. The control loop calls its public functions;
// everything else runs on the HTTP thread, which never waits for another thread or the disk.
#pragma once

#include <atomic>
#include <map>
#include <memory>
#include <vector>

#include "frontend/http/service.h"
#include "node/ports/metrics.h"
#include "node/ports/port_memory.h"

namespace kvorum::server {

class LoopServices;

class HttpPort final : private http::Backend {
 public:
  // `serving`: whether the node has finished its start.
  HttpPort(NodeServices& node, const Certificates& certificates, const std::atomic<bool>& serving);
  ~HttpPort() override { stop(); }

  static Status check(const Config::Http& options);
  Status listen();
  // Before start().
  void report(std::shared_ptr<const dns::Counters> counters) { samples_.dns = std::move(counters); }
  void report(std::shared_ptr<const consul::Counters> counters) {
    samples_.consul = std::move(counters);
  }
  void report(std::shared_ptr<const etcd::Counters> counters) {
    samples_.etcd = std::move(counters);
  }
  void report(std::shared_ptr<const RegistryCounters> counters) {
    samples_.registry = std::move(counters);
  }
  void start() { service_.start(); }
  void stop() { service_.stop(); }
  // Call this regularly. It samples the raft stage, and shows that the control loop is alive.
  void look(const storage::StoreStats& store);

 private:
  struct LoopSample {
    LoopStats stats;
    bool asked = false;  // a loop that hangs is not asked again
  };

  http::Health health() const override;
  client::RegistryLayout registry_layout() const override {
    return {config_->services.prefix, config_->services.instances, config_->consul.node_name};
  }
  Result<std::shared_ptr<client::Audit>> audit_dns() const override;
  void scrape(Scraped done) override;
  bool may_write(const std::vector<std::string>& words) const override;
  bool needs_connection(const std::vector<std::string>& words) const override;
  void accept(net::Fd socket, const net::Endpoints& client) override;
  void look_at_own_place(const std::vector<raft::NodeId>& reached);
  void sample_databases(LoopServices& loop);
  void loop_answered(size_t number, const LoopStats& stats);
  void finish_scrapes();

  NodeServices& node_;
  const Certificates& certificates_;
  const std::atomic<bool>& serving_;
  std::shared_ptr<const Config> config_;  // as of the last look
  Monotonic looked_at_;
  MetricSamples samples_;
  // When each learner was last reached, or else first seen in the configuration.
  std::map<raft::NodeId, Monotonic> learners_seen_at_;
  bool in_place_ = false;  // see replica::has_taken_its_place
  std::vector<LoopSample> loops_;
  std::vector<Scraped> scrapes_;
  http::Service service_;
  PortMemory memory_;
  net::Timer scrape_timer_;
};

}  // namespace kvorum::server
