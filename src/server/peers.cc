#include "server/peers.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <future>
#include <sstream>
#include <thread>
#include <utility>

#include "base/clock.h"
#include "base/feature_level.h"
#include "base/parse_number.h"
#include "raft/configuration.h"
#include "replica/logger.h"
#include "replica/members/feature_levels.h"

namespace kvorum::server {

namespace {

constexpr uint16_t kPeerPortAbove = 1000;  // added to server.port if raft.peer_port is not set
constexpr std::chrono::milliseconds kAskTimeout{2000};
constexpr std::chrono::milliseconds kAskAgain{200};
constexpr std::chrono::seconds kAskPatience{10};
// Less time than it takes to elect another leader.
constexpr std::chrono::milliseconds kConfirmedFor{100};

uint16_t client_port_of(const Config& config) {
  return config.server.port != 0 ? config.server.port : config.tls.port;
}

std::string host_of(const Config& config) {
  if (!config.server.bind.empty()) {
    const std::string& first = config.server.bind.front();
    std::string_view host(first);
    if (host.starts_with('-')) host.remove_prefix(1);
    const bool every = host == "*" || host == "::*" || host == "0.0.0.0" || host == "::";
    if (!every) return std::string(host);
  }
  std::array<char, 256> name{};
  return gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "127.0.0.1";
}

std::string with_port(std::string host, uint16_t port) {
  const bool literal_v6 = std::ranges::count(host, ':') > 1 && !host.starts_with('[');
  if (literal_v6) return fmt::format("[{}]:{}", host, port);
  const size_t colon = host.rfind(':');
  const bool has_port = colon != std::string::npos && host.find(']', colon) == std::string::npos;
  return has_port ? host : fmt::format("{}:{}", host, port);
}

// From this level on, every member proves that it knows the secret, and none sends it.
constexpr uint32_t kProofLevel = 2;

constexpr std::string_view kWhyClosed =
    "clients need a password and raft.secret is empty, so the peer port is closed: whoever reaches "
    "it could read and write everything without the password";
constexpr std::string_view kHowToOpen =
    "give all members the same long random secret, with CONFIG SET raft.secret and CONFIG REWRITE "
    "on each of them, or in their configuration";

struct Levels {
  uint32_t cluster = 0;
  uint32_t supported = 0;
};

// Only clusters above level 0 are told the level of a joining node, because members that do not
// know levels would mistake the request for another one.
Levels parse_levels(const std::string& answer) {
  Levels levels;
  std::istringstream text(answer);
  text >> levels.cluster >> levels.supported;
  return levels;
}

}  // namespace

raft::Member advertised_member(const Config& config, raft::NodeId id, uint16_t peer_port) {
  raft::Member member;
  member.id = id;
  const std::string host = host_of(config);
  if (peer_port != 0) {
    member.peer_address =
        with_port(config.raft.advertise.empty() ? host : config.raft.advertise, peer_port);
  }
  if (!config.raft.advertise_client.empty()) {
    member.client_address = with_port(config.raft.advertise_client, client_port_of(config));
  } else if (client_port_of(config) != 0) {
    const Result<net::Address> advertised = net::parse_address(member.peer_address);
    member.client_address = with_port(advertised ? advertised->host : host, client_port_of(config));
  }
  return member;
}

peer::Access access_of(const Config& config) {
  return {config.raft.secret, config.server.protected_mode, !config.server.requirepass.empty()};
}

Result<std::string> ask_cluster(const Config& config) {
  const std::string& address = config.raft.join;
  if (access_of(config).closed()) {
    return fail("can't join the cluster at {}: {}. {}", address, kWhyClosed, kHowToOpen);
  }
  Certificates certificates;
  if (Status s = certificates.configure(config); !s) return tl::unexpected(s.error());
  const auto ask = [&](const std::string& question) {
    return peer::ask_member(address, config.raft.secret, {question}, kAskTimeout,
                            peer::kProtocolVersion, certificates.for_peers().get());
  };
  Error last;
  const auto until = std::chrono::steady_clock::now() + kAskPatience;
  while (std::chrono::steady_clock::now() < until) {
    Result<std::string> cluster = ask("cluster");
    if (cluster) {
      const auto levels = ask("level");
      Status supported = replica::check_feature_level(parse_levels(levels.value_or("")).cluster,
                                                      fmt::format("the cluster at {}", address));
      if (!supported) return tl::unexpected(supported.error());
      return cluster;
    }
    if (last.message != cluster.error().message) {
      log_warning("joining at {}: {}; trying again", address, cluster.error().message);
    }
    last = cluster.error();
    std::this_thread::sleep_for(kAskAgain);
  }
  return fail("can't join the cluster at {}: {}", address, last.message);
}

Peers::Peers(const Config& config, const DataFolder& folder, const replica::NodeState& state,
             const Certificates& certificates, std::function<void(std::string)> removed)
    : join_address_(config.raft.join),
      cluster_(folder.cluster()),
      state_(state),
      certificates_(certificates),
      on_removed_(std::move(removed)),
      compared_clusters_(folder.is_new()),
      instance_(fmt::format("{} {}", folder.node(), random_hex(16))) {
  std::atomic_store(&access_, std::make_shared<const peer::Access>(access_of(config)));
  std::atomic_store(&members_, std::make_shared<const Members>());
  joiner_.host(*this);
}

Peers::~Peers() {
  stop();
}

Result<std::unique_ptr<Peers>> Peers::open(const Config& config, const DataFolder& folder,
                                           const replica::NodeState& state,
                                           const Certificates& certificates,
                                           std::function<void(std::string)> removed) {
  std::unique_ptr<Peers> peers(new Peers(config, folder, state, certificates, std::move(removed)));
  const peer::Identity identity{folder.node(), folder.cluster(), access_of(config),
                                folder.former_cluster(),
                                [&certificates] { return certificates.for_peers(); }};
  const auto oldest_version = [raw = peers.get()] { return raw->oldest_version(); };
  peer::NetworkOptions options;
  options.oldest_version = oldest_version;
  options.bind = config.server.bind;
  const bool asked_for = config.raft.peer_port != 0 || config.embedded;
  options.port = config.raft.peer_port;
  if (!asked_for && client_port_of(config) != 0 &&
      client_port_of(config) <= 65535 - kPeerPortAbove) {
    options.port = static_cast<uint16_t>(client_port_of(config) + kPeerPortAbove);
  }
  auto network = peer::Network::open(identity, options, *peers);
  if (!network && !asked_for && config.raft.join.empty()) {
    log_warning("no peer port, so no other node can join: {}; choose one with --peer-port",
                network.error().message);
    options.port = 0;
    network = peer::Network::open(identity, options, *peers);
  }
  if (!network) return tl::unexpected(network.error());
  peers->network_ = std::move(*network);
  peers->self_ = advertised_member(config, folder.node(), peers->network_->port());
  peer::SnapshotSenderOptions sending;
  sending.oldest_version = oldest_version;
  sending.bytes_per_second = config.raft.snapshot_bytes_per_second;
  peers->sender_ = std::make_unique<peer::SnapshotSender>(identity, sending);
  peers->receiver_ = std::make_unique<peer::SnapshotReceiver>(
      folder.path(), [raw = peers.get()](std::string path, raft::SnapshotMeta meta) {
        return raw->install({std::move(path), std::move(meta)});
      });
  return peers;
}

void Peers::attach(replica::RaftStage& raft, replica::Snapshotter& snapshotter) {
  raft_ = &raft;
  snapshotter_ = &snapshotter;
}

void Peers::start() {
  if (access()->closed()) explain_closed_port();
  joiner_.start();
  network_->start();
  post_look();
}

void Peers::stop() {
  if (network_) network_->stop();
  if (receiver_) receiver_->stop();
  if (sender_) sender_->stop();
  joiner_.stop();
}

void Peers::send(raft::NodeId to, peer::Message message) {
  network_->post_send(to, std::move(message));
}

void Peers::set_access(peer::Access access) {
  const bool closes = access.closed() && !this->access()->closed();
  std::atomic_store(&access_, std::make_shared<const peer::Access>(access));
  sender_->set_access(access);
  network_->post_access(std::move(access));
  if (closes) explain_closed_port();
}

// A single node works without a peer port. Members of a cluster cannot connect again, and may lose
// their majority.
void Peers::explain_closed_port() const {
  const size_t count = members()->size();
  if (count <= 1) return log_info("{}. To let nodes join, {}", kWhyClosed, kHowToOpen);
  log_error(
      "{}. The other {} members can't connect to this one, nor it to them; links that stand stay "
      "until they break. No data are lost, but writes need a majority. To end this, {}",
      kWhyClosed, count - 1, kHowToOpen);
}

bool Peers::trusts_strangers() const {
  return access()->secret.empty() && !access()->closed() && certificates_.for_peers() == nullptr;
}

// The port stays open for members. Without them, nobody could change the users back.
void Peers::set_users_required(bool required) {
  if (users_required_.exchange(required) || !required || !trusts_strangers()) return;
  log_warning(
      "clients need a user, but members need no secret: no node may join, and a program that "
      "reaches the peer port can pose as a member. Set raft.secret or tls.peers on all nodes");
}

void Peers::level_is(uint32_t level) {
  const uint32_t known = level_.load();
  // A configuration may be rolled back, but every member supports its level.
  level_.store(known == kNoLevel ? level : std::max(known, level));
}

uint64_t Peers::oldest_version() const {
  return level_.load() < kProofLevel ? 1 : peer::kProtocolVersion;
}

void Peers::members_changed(const std::vector<raft::Member>& members) {
  std::atomic_store(&members_, std::make_shared<const Members>(members));
  network_->post_members(members);
}

void Peers::send_snapshot(const raft::Member& peer, raft::Index at_least) {
  // Only one snapshot is sent at a time. A member that has to wait asks again.
  if (sending_.exchange(true))
    return raft_->post(replica::RaftStage::SnapshotSent{peer.id, {}, false});
  log_info("node {} at {} needs a snapshot", peer.id, peer.peer_address);
  snapshotter_->post_stream(at_least, [this, peer](Result<replica::SnapshotSource> source) {
    if (!source) {
      log_warning("no snapshot for node {}: {}", peer.id, source.error().message);
      sending_.store(false);
      return raft_->post(replica::RaftStage::SnapshotSent{peer.id, {}, false});
    }
    const raft::EntryId last = source->meta.last;
    sender_->send(peer.id, peer.peer_address, std::move(source->files), std::move(source->meta),
                  [this, id = peer.id, last](Status sent) {
                    if (sent) log_info("node {} has the snapshot at index {}", id, last.index);
                    if (!sent) log_warning("snapshot for node {}: {}", id, sent.error().message);
                    sending_.store(false);
                    raft_->post(replica::RaftStage::SnapshotSent{id, last, sent.has_value()});
                  });
  });
}

Status Peers::install(replica::Snapshot snapshot) {
  log_info("installing a snapshot at index {}", snapshot.meta.last.index);
  auto outcome = std::make_shared<std::promise<Status>>();
  std::future<Status> installed = outcome->get_future();
  raft_->post(replica::RaftStage::Install{std::move(snapshot),
                                          [outcome](Status done) { outcome->set_value(done); }});
  return installed.get();
}

void Peers::removed() {
  if (removed_.exchange(true)) return;
  on_removed_("this node was removed from the cluster");
}

void Peers::peer_message(raft::NodeId from, peer::Message message) {
  // This member was added while this node was cut off. To reply, this node must find out its
  // address.
  if (raft::find_member(*members(), from) == nullptr) stranger_.store(from.value());
  raft_->post(replica::RaftStage::FromPeer{from, std::move(message)});
}

void Peers::peer_linked(raft::NodeId peer) {
  raft_->post(replica::RaftStage::Linked{peer});
  // The request may have been lost. Asking twice does no harm.
  if (change_under_way_.exchange(false)) post_look();
}

void Peers::peer_refused_us(raft::NodeId, std::string why) {
  if (removed_.exchange(true)) return;
  on_removed_(std::move(why));
}

void Peers::snapshot_stream(raft::NodeId from, net::Socket socket, std::string already_read) {
  receiver_->receive(from, std::move(socket), std::move(already_read));
}

void Peers::outsider_request(std::vector<std::string> words,
                             std::function<void(bool ok, std::string text)> answer) {
  if (words.size() == 1 && words[0] == "cluster") return answer(true, cluster_);
  if (words.size() == 1 && words[0] == "identify") {
    return answer(true, fmt::format("{} {} {}", cluster_, self_.id, self_.client_address));
  }
  if (words.size() == 1 && words[0] == "members") {
    std::string text;
    const std::shared_ptr<const Members> known = members();
    for (const raft::Member& member : *known) {
      if (!member.peer_address.empty()) {
        text += fmt::format("{} {}\n", member.id, member.peer_address);
      }
    }
    return answer(true, text);
  }
  if (words.size() == 1 && words[0] == "instance") return answer(true, instance_);
  if (words.size() == 1 && words[0] == "level") {
    return answer(true, fmt::format("{} {}", state_.feature_level.load(), kFeatureLevelMax));
  }
  if ((words.size() == 4 || words.size() == 5) && words[0] == "add") {
    if (users_required_.load() && trusts_strangers()) {
      return answer(false, "ERR this cluster has users: set raft.secret or tls.peers on all nodes");
    }
    return raft_->post(
        replica::RaftStage::Change{replica::decode_admin_request(words), std::move(answer)});
  }
  answer(false, "ERR unknown question; is the asker of a newer version?");
}

std::string Peers::refusal_of(raft::NodeId from) {
  // A leader that no majority has confirmed recently may have been replaced, and may not know the
  // members that were added since. A leader that has tried to hand over has no lease for the rest
  // of its term, so a recent confirmation is enough.
  const int64_t now = SystemClock().monotonic().count();
  const bool confirmed = now < state_.lease_until_ns.load() ||
                         now - state_.up_to_date_ns.load() < Monotonic(kConfirmedFor).count();
  const bool leads = state_.leader.load() && confirmed;
  if (!leads || raft::find_member(*members(), from) != nullptr) return {};
  return fmt::format(
      "node {} was removed from the cluster, or never was a member: to make it one, start it with "
      "an "
      "empty folder and --join",
      from);
}

void Peers::peer_note(peer::NoteSeverity severity, std::string text) {
  if (severity == peer::NoteSeverity::kInfo) return log_info("{}", text);
  log_warning("{}", text);
}

bool Peers::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  bool look_due = false;
  for (Task& task : inbox_) {
    if (auto* request = std::get_if<Add>(&task)) {
      add(*request);
    } else {
      look_due = true;
    }
  }
  inbox_.clear();
  if (look_due && !removed_.load()) look();
  return true;
}

// For questions to or from a node that has yet to join. They always use proofs, whatever the
// cluster's level is.
Result<std::string> Peers::ask(const std::string& address,
                               const std::vector<std::string>& words) const {
  const auto access = this->access();
  if (access->closed()) return fail("{}. To open it, {}", kWhyClosed, kHowToOpen);
  return peer::ask_member(address, access->secret, words, kAskTimeout, peer::kProtocolVersion,
                          certificates_.for_peers().get());
}

Result<std::string> Peers::ask_known_member(const std::string& address,
                                            const std::vector<std::string>& words) const {
  const auto access = this->access();
  if (access->closed()) return fail("{}", kWhyClosed);
  return peer::ask_member(address, access->secret, words, kAskTimeout, oldest_version(),
                          certificates_.for_peers().get());
}

// The level that the node at `address` supports; 0 if it does not respond.
uint32_t Peers::ask_supported_level(const std::string& address) const {
  return parse_levels(ask(address, {"level"}).value_or("")).supported;
}

void Peers::add(Add& request) {
  Result<std::string> answer = ask(request.address, {"identify"});
  if (!answer) return request.done(false, "ERR " + answer.error().message);
  std::istringstream words(*answer);
  std::string cluster;
  std::string id;
  std::string client_address;
  words >> cluster >> id >> client_address;
  if (cluster != cluster_) {
    return request.done(
        false, fmt::format("ERR the node at {} is of another cluster: start it with an empty "
                           "folder and --join {}",
                           request.address, self_.peer_address));
  }
  const raft::NodeId node(parse_number<uint64_t>(id).value_or(0));
  replica::AddMember change{{node, request.address, client_address}, std::nullopt};
  if (state_.feature_level.load() > 0) {
    change.supported_level = ask_supported_level(request.address);
  }
  raft_->post(replica::RaftStage::Change{std::move(change), std::move(request.done)});
}

void Peers::look() {
  const std::shared_ptr<const Members> known = members();
  const raft::Member* member = raft::find_member(*known, self_.id);
  if (member == nullptr) return join();
  if (known->size() > 1 && !std::exchange(looked_elsewhere_, true) && runs_elsewhere(*member)) {
    if (removed_.exchange(true)) return;
    return on_removed_(
        fmt::format("node {} runs at {} already, and this data folder is a copy of its own",
                    self_.id, member->peer_address));
  }
  // A member that is started with --join again usually belongs to that cluster.
  if (!join_address_.empty() && !asked_as_member_) {
    asked_as_member_ = true;
    static_cast<void>(compare_clusters());
  }
  if (*member != self_ && !self_.peer_address.empty()) {
    change_addresses();
    if (state_.leader_id.load() == 0) ask_for_new_address(*known);
  }
  if (const raft::NodeId stranger(stranger_.exchange(0)); stranger != raft::kNoNode) {
    find_stranger(stranger, *known);
  }
}

// Checks that the member at the join address belongs to the same cluster as this node's data
// folder. This is done once, and is unnecessary if the folder was created for this join.
Status Peers::compare_clusters() {
  if (compared_clusters_) return ok();
  const auto cluster = ask(join_address_, {"cluster"});
  if (!cluster) return tl::unexpected(cluster.error());
  compared_clusters_ = true;
  if (*cluster == cluster_) return ok();
  of_other_cluster_ = fmt::format(
      "this node's data folder belongs to cluster {}, but {} is a member of cluster {}: to join "
      "that one, start with an empty data folder (--data-dir)",
      cluster_, join_address_, *cluster);
  log_warning("--join is ignored: {}", of_other_cluster_);
  return ok();
}

// A node that was once told that it is a member never asks again. If it is no longer one, it was
// removed.
Result<std::string> Peers::ask_to_be_added() const {
  replica::AddMember request{self_, std::nullopt};
  if (parse_levels(ask(join_address_, {"level"}).value_or("")).cluster > 0) {
    request.supported_level = kFeatureLevelMax;
  }
  return ask(join_address_, encode(request));
}

void Peers::join() {
  if (join_address_.empty()) return;
  if (told_to_be_member_) return learn_members();
  const Status compared = compare_clusters();
  if (!of_other_cluster_.empty()) return;
  const Result<std::string> joined =
      compared ? ask_to_be_added() : tl::unexpected(compared.error());
  if (!joined && joined.error().message == replica::removed_before(self_.id)) return removed();
  const std::string error = joined ? std::string() : joined.error().message;
  if (!error.empty() && error != last_join_error_) {
    log_warning("joining at {}: {}; trying again", join_address_, error);
  }
  last_join_error_ = error;
  told_to_be_member_ = joined.has_value();
  if (joined) learn_members();
}

std::vector<raft::Member> Peers::ask_members(const std::string& address) const {
  std::vector<raft::Member> members;
  Result<std::string> text = ask_known_member(address, {"members"});
  if (!text) return members;
  std::istringstream lines(*text);
  uint64_t id = 0;
  for (std::string peer_address; lines >> id >> peer_address;) {
    members.push_back({raft::NodeId(id), peer_address, ""});
  }
  return members;
}

// Until the configuration arrives, this node can only reply to the leader if it has asked for its
// address.
void Peers::learn_members() {
  std::vector<raft::Member> told = ask_members(join_address_);
  if (members()->empty()) network_->post_members(std::move(told));
}

void Peers::find_stranger(raft::NodeId stranger, const std::vector<raft::Member>& known) {
  for (const raft::Member& member : known) {
    if (member.id == self_.id || member.peer_address.empty()) continue;
    const std::vector<raft::Member> members = ask_members(member.peer_address);
    const raft::Member* found = raft::find_member(members, stranger);
    if (found == nullptr) continue;
    std::vector<raft::Member> linked = known;
    linked.push_back(*found);
    return network_->post_members(std::move(linked));
  }
}

// Asks at the address that the cluster has for this node, where usually this process responds.
bool Peers::runs_elsewhere(const raft::Member& self) const {
  if (self.peer_address.empty()) return false;
  const auto there = ask_known_member(self.peer_address, {"instance"});
  return there && *there != instance_ && there->starts_with(fmt::format("{} ", self.id));
}

// The leader still connects to this node's old address, so this node does not know who the leader
// is. Any member forwards the request.
void Peers::ask_for_new_address(const std::vector<raft::Member>& known) {
  const replica::AdminWords request = encode(replica::AddMember{self_, std::nullopt});
  for (const raft::Member& member : known) {
    if (member.id == self_.id || member.peer_address.empty()) continue;
    if (ask_known_member(member.peer_address, request)) return;
  }
}

void Peers::change_addresses() {
  if (change_under_way_.exchange(true)) return;
  log_info("telling the cluster that this node is at {}", self_.peer_address);
  auto done = [this](bool ok, const std::string& text) {
    if (!ok) log_warning("changing this node's address: {}", text);
    change_under_way_.store(false);
  };
  raft_->post(replica::RaftStage::Change{replica::MoveMember{self_}, std::move(done)});
}

}  // namespace kvorum::server
