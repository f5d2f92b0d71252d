#include "node/ports/http_port.h"

#include <algorithm>
#include <utility>

#include "frontend/dns/audit.h"
#include "node/ports/client_port_demands.h"
#include "node/ports/listening.h"
#include "node/ports/relayed_clients.h"
#include "node/raft_settings.h"
#include "raft/configuration.h"
#include "replica/members/readiness.h"
#include "replica/raft_stage.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/dispatch/dispatcher.h"
#include "server/client/loop_group.h"
#include "server/health/examination.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::milliseconds kScrapePatience{500};
constexpr std::chrono::seconds kAliveAfterLook{10};
// Long enough for a new member to link to all others.
constexpr std::chrono::seconds kLearnerAbsentAfter{5};

net::HttpOptions http_options(const Config::Http& config, const NodeServices& node,
                              const Certificates& certificates) {
  net::HttpOptions options;
  options.refusal = [&node](const net::Connection& connection) {
    return unmet_demand(*node.settings.snapshot(), connection);
  };
  options.connections_max = config.max_connections;
  if (config.tls) options.tls = [&certificates] { return certificates.for_http(); };
  return options;
}

const command::CommandSpec* row_of(const NodeServices& node,
                                   const std::vector<std::string>& words) {
  const std::vector<std::string_view> args(words.begin(), words.end());
  return find_row(node, args);
}

}  // namespace

HttpPort::HttpPort(NodeServices& node, const Certificates& certificates,
                   const std::atomic<bool>& serving)
    : node_(node),
      certificates_(certificates),
      serving_(serving),
      config_(node.settings.snapshot()),
      looked_at_(node.clock.monotonic()),
      loops_(node.loops.size()),
      service_(*this, http_options(config_->http, node, certificates), config_->http.hosts),
      memory_(node, service_.loop()),
      scrape_timer_(service_.loop(), [this] { finish_scrapes(); }) {
  memory_.add("HTTP", service_.connections());
}

Status HttpPort::check(const Config::Http& options) {
  if (!options.tls && options.auth_clients != ClientCertificates::kOff) {
    return fail("http.auth_clients has no effect without TLS: set http.tls");
  }
  return ok();
}

Status HttpPort::listen() {
  const Config::Http& options = config_->http;
  if (Status valid = check(options); !valid) return valid;
  return listen_on(
      "HTTP", options, service_,
      options.tls ? "dashboard and metrics at https://" : "dashboard and metrics at http://");
}

// The HTTP thread must not post to the raft stage, because the thread that posts also runs it.
void HttpPort::look(const storage::StoreStats& store) {
  auto inspect = [this, store, config = node_.settings.snapshot(),
                  reached =
                      node_.peers.reached_members(Audience::kAll)](const raft::CoreStatus& status) {
    const UnixMillis time = node_.state.cluster_time.at(node_.clock.monotonic());
    service_.post([this, store, config, reached, status, time] {
      samples_.store = store;
      samples_.raft = status;
      samples_.raft_time = time;
      config_ = config;
      looked_at_ = node_.clock.monotonic();
      look_at_own_place(reached);
    });
  };
  node_.raft.post(replica::RaftStage::Inspect{std::move(inspect)});
  examine_cluster(node_, [this](Examination found) {
    service_.post([this, problems = std::move(found.problems)] { samples_.problems = problems; });
  });
}

void HttpPort::look_at_own_place(const std::vector<raft::NodeId>& reached) {
  const raft::CoreStatus& status = samples_.raft;
  const std::vector<raft::NodeId>& learners = status.configuration.learners;
  std::erase_if(learners_seen_at_, [&](const auto& seen) {
    return raft::contains(reached, seen.first) || !raft::contains(learners, seen.first);
  });
  std::vector<raft::NodeId> absent;
  for (const raft::NodeId learner : learners) {
    const Monotonic seen_at = learners_seen_at_.try_emplace(learner, looked_at_).first->second;
    if (looked_at_ - seen_at >= kLearnerAbsentAfter) absent.push_back(learner);
  }
  in_place_ = replica::has_taken_its_place(status.id, status.configuration,
                                           status.committed_configuration, absent);
}

http::Health HttpPort::health() const {
  const replica::NodeState& state = node_.state;
  const Monotonic now = node_.clock.monotonic();
  const bool current = is_current(state, *config_, now);
  const bool alive = now - looked_at_ < kAliveAfterLook;
  const bool serves = alive && serving_.load() && !state.joining();
  const bool read_replica = raft::is_replica(samples_.raft.configuration, samples_.raft.id);
  const bool leads = state.leader.load();
  const bool ports_serve = !state.consul_loading.load() && !state.dns_loading.load();
  return {
      .alive = alive,
      .ready = serves && in_place_ && current && ports_serve,
      .ready_for_eventual_reads = serves && in_place_ && ((current && ports_serve) || read_replica),
      .leader = serves && current && leads,
      .replica = serves && current && !leads};
}

void HttpPort::scrape(Scraped done) {
  scrapes_.push_back(std::move(done));
  if (scrapes_.size() > 1) return;
  scrape_timer_.once(kScrapePatience);
  for (size_t number = 0; number < loops_.size(); ++number) {
    if (std::exchange(loops_[number].asked, true)) continue;
    node_.loops.loop(number).post_task([this, number](LoopServices& loop) {
      if (number == 0) sample_databases(loop);
      service_.post([this, number, stats = loop.collect_stats()] { loop_answered(number, stats); });
    });
  }
}

// On the thread of that loop.
void HttpPort::sample_databases(LoopServices& loop) {
  service_.post([this, databases = count_keys(loop.part<LocalReader>()),
                 pools = loop.part<ClusterShare>().settings().caches().pools()] {
    samples_.databases = databases;
    samples_.cache_pools = pools;
  });
}

void HttpPort::loop_answered(size_t number, const LoopStats& stats) {
  loops_[number] = {stats, false};
  if (!scrapes_.empty() && std::ranges::none_of(loops_, &LoopSample::asked)) finish_scrapes();
}

void HttpPort::finish_scrapes() {
  scrape_timer_.cancel();
  const http::Health now = health();
  samples_.ready = now.ready;
  samples_.unresponsive_parts = now.alive ? 0 : 1;
  samples_.certificates = certificates_.expiries();
  samples_.loops = {};
  for (const LoopSample& loop : loops_) {
    samples_.loops.add(loop.stats);
    samples_.unresponsive_parts += loop.asked ? 1 : 0;
  }
  const std::string text = metrics_text(node_, *config_, samples_);
  for (const Scraped& done : std::exchange(scrapes_, {})) done(text);
}

Result<std::shared_ptr<client::Audit>> HttpPort::audit_dns() const {
  return dns::make_audit(*config_);
}

bool HttpPort::may_write(const std::vector<std::string>& words) const {
  const command::CommandSpec* spec = row_of(node_, words);
  return spec != nullptr && is_write(*spec);
}

bool HttpPort::needs_connection(const std::vector<std::string>& words) const {
  const command::CommandSpec* spec = row_of(node_, words);
  return spec != nullptr && has_flag(*spec, command::kFlagNeedsConnection);
}

void HttpPort::accept(net::Fd socket, const net::Endpoints& client) {
  static constexpr PortPolicy kHttpPort{.relays_http = true};
  admit_relayed(node_, std::move(socket), client, kHttpPort, config_->server.max_clients);
}

}  // namespace kvorum::server
