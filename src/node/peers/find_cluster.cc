#include "node/peers/find_cluster.h"

#include <algorithm>
#include <map>
#include <mutex>
#include <thread>
#include <utility>

#include "base/logger.h"
#include "identity/core.h"
#include "net/address.h"
#include "node/folder/data_folder.h"
#include "node/peers/asker.h"
#include "node/peers/own_address.h"
#include "node/peers/peer_access.h"
#include "node/process.h"
#include "node/raft_settings.h"
#include "peer/network.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::milliseconds kAskAgain{100};

// A name that stands for several machines is asked at each of them: otherwise every one of them
// might reach only itself. A machine usually has addresses of both families, so one family counts.
std::vector<std::string> machines_behind(const std::string& listed) {
  const Result<net::Address> address = net::parse_address(listed);
  if (!address || address->is_unix()) return {listed};
  const auto resolved = net::resolve(*address, /*numeric=*/false);
  if (!resolved) return {listed};
  std::map<int, std::vector<std::string>> by_family;
  for (const net::SocketAddress& each : *resolved) by_family[each.family()].push_back(each.text());
  for (auto& [family, machines] : by_family) {
    std::ranges::sort(machines);
    if (machines.front() != machines.back()) return machines;
  }
  return {listed};
}

class EmptyNode final : private peer::Handler {
 public:
  using Found = Result<std::optional<std::string>>;

  EmptyNode(const Config& config, Certificates& certificates)
      : config_(config), certificates_(certificates), asker_(access_of(config), certificates) {}

  Status listen();
  Found run(const GoOnWaiting& go_on);

 private:
  // Returns the actions that `input` causes.
  template <class Input>
  std::vector<identity::Action> step(Input input) {
    const std::lock_guard lock(mutex_);
    core_->observe({clock_.monotonic(), clock_.wall_ms()});
    input();
    return core_->take_actions();
  }
  std::optional<Found> carry_out(const std::vector<identity::Action>& actions);

  void outsider_request(std::vector<std::string> words,
                        std::function<void(bool ok, std::string text)> answer) override {
    const auto reply = std::get<identity::Reply>(step([&] { core_->question(0, words); }).at(0));
    answer(reply.ok, reply.text);
  }
  void peer_note(peer::NoteSeverity, std::string text) override { log_info("{}", text); }
  // The handshake lets nothing but questions through.
  void peer_message(raft::NodeId, peer::Message) override {}
  void peer_linked(raft::NodeId) override {}
  void peer_refused_us(raft::NodeId, std::string) override {}
  void snapshot_stream(raft::NodeId, net::Socket, std::string) override {}
  std::string refusal_of(raft::NodeId) override { return {}; }

  const Config& config_;
  Certificates& certificates_;
  const std::vector<std::string> listed_ = listed_addresses(config_);
  const Asker asker_;
  const SystemClock clock_{};
  std::mutex mutex_;
  std::optional<identity::Core> core_;
  std::unique_ptr<peer::Network> network_;
};

Status EmptyNode::listen() {
  const peer::Identity own{raft::NodeId(random_u64() | 1), "", access_of(config_),
                           [this] { return certificates_.for_peers(); }};
  peer::NetworkOptions options;
  options.bind = config_.server.bind;
  options.port = peer_port_of(config_);
  auto network = peer::Network::open(own, options, *this);
  if (!network) return tl::unexpected(network.error());
  network_ = std::move(*network);
  const raft::Member self = advertised_member(config_, own.node, network_->port());
  core_.emplace(identity::Options{self, listed_, random_u64(), {}, has_peer_credentials(config_)},
                identity::Stored{});
  network_->start();
  return ok();
}

std::optional<EmptyNode::Found> EmptyNode::carry_out(const std::vector<identity::Action>& actions) {
  for (const identity::Action& action : actions) {
    if (const auto* begin = std::get_if<identity::Begin>(&action)) return Found(begin->cluster);
    if (const auto* stop = std::get_if<identity::Stop>(&action))
      return Found(fail("{}", stop->why));
    const auto& ask = std::get<identity::Ask>(action);
    const identity::Answer answer = asker_.ask(ask);
    if (auto found = carry_out(step([&] { core_->finished(ask.ticket, answer); }))) return found;
  }
  return std::nullopt;
}

EmptyNode::Found EmptyNode::run(const GoOnWaiting& go_on) {
  identity::FirstStart& start = core_->first_start();  // questions do not change it
  for (bool notified = false;; std::this_thread::sleep_for(kAskAgain)) {
    certificates_.reload_if_requested();
    certificates_.look(static_cast<int64_t>(clock_.wall_ms() / 1000));
    std::vector<std::string> machines;
    for (const std::string& listed : listed_) {
      for (std::string& address : machines_behind(listed)) machines.push_back(std::move(address));
    }
    start.set_machines(std::move(machines));
    if (std::optional<Found> found = carry_out(step([this] { core_->look(); }))) return *found;
    // The operator may start the next machine only after this start has returned.
    if (start.waits_for_operator() && !std::exchange(notified, true)) {
      notify_service_manager("READY=1");
    }
    if (!start.has_deadline() && go_on && !go_on()) {
      return fail("the node was closed before it had found its cluster");
    }
  }
}

}  // namespace

Result<std::optional<std::string>> find_cluster(const Config& config, const GoOnWaiting& go_on) {
  if (access_of(config).closed()) {
    return fail("can't join the cluster at {}: {}. To join, {}", config.raft.join, kWhyClosed,
                kHowToOpen);
  }
  if (config.raft.join.empty()) {
    return fail("a replica can't found a cluster: list the members in raft.join");
  }
  for (const std::string& listed : listed_addresses(config)) {
    const Result<net::Address> address = net::parse_address(listed);
    if (!address) return fail("raft.join: {}", address.error().message);
  }
  Certificates certificates;
  if (Status s = certificates.configure(config); !s) return tl::unexpected(s.error());
  EmptyNode start(config, certificates);
  if (Status s = start.listen(); !s) return tl::unexpected(s.error());
  return start.run(go_on);
}

}  // namespace kvorum::server
