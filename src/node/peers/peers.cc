#include "node/peers/peers.h"

#include <future>
#include <utility>

#include "base/clock.h"
#include "base/damage.h"
#include "base/feature_level.h"
#include "base/logger.h"
#include "base/parse_number.h"
#include "config/log_memory.h"
#include "node/peers/own_address.h"
#include "node/raft_settings.h"
#include "peer/handshake.h"
#include "peer/snapshot_protocol.h"
#include "raft/configuration.h"
#include "server/client/cluster/surveys.h"

namespace kvorum::server {

namespace {

// Less time than it takes to elect another leader.
constexpr std::chrono::milliseconds kConfirmedFor{100};

// A learner starts no election, so it may remember a leader that is long gone.
bool hears_from_leader(const replica::NodeState& state) {
  constexpr std::chrono::seconds kRecently{2};
  const Monotonic confirmed(state.up_to_date_ns.load());
  return state.leader.load() ||
         (state.leader_id.load() != 0 && SystemClock().monotonic() - confirmed < kRecently);
}

}  // namespace

Peers::Peers(const Config& config, const DataFolder& folder, const replica::NodeState& state,
             const Certificates& certificates, std::function<void(std::string)> end)
    : folder_(folder),
      listed_(listed_addresses(config)),
      instance_(fmt::format("{} {}", folder.node(), random_hex(16))),
      state_(state),
      certificates_(certificates),
      on_end_(std::move(end)),
      asker_(access_of(config), certificates),
      guard_(config, folder),
      members_(std::make_shared<const Members>()) {}

Peers::~Peers() {
  stop();
}

Result<std::unique_ptr<Peers>> Peers::open(const Config& config, const DataFolder& folder,
                                           const replica::NodeState& state,
                                           const Certificates& certificates,
                                           std::function<void(std::string)> end) {
  std::unique_ptr<Peers> peers(new Peers(config, folder, state, certificates, std::move(end)));
  const peer::Identity identity{folder.node(),
                                folder.cluster(),
                                access_of(config),
                                folder.former_cluster(),
                                [&certificates] { return certificates.for_peers(); },
                                folder.earlier_clusters()};
  const auto oldest_version = [raw = peers.get()] { return raw->asker_.oldest_version(); };
  peer::NetworkOptions options;
  options.oldest_version = oldest_version;
  options.bind = config.server.bind;
  options.port = peer_port_of(config);
  options.unsent_bytes_max = log_memory_of(config).unsent_bytes;
  auto network = peer::Network::open(identity, options, *peers);
  if (!network && config.raft.peer_port == 0 && !config.embedded && peers->listed_.empty()) {
    log_warning("no peer port, so no other node can join: {}; choose one with --peer-port",
                network.error().message);
    options.port = 0;
    network = peer::Network::open(identity, options, *peers);
  }
  if (!network) return tl::unexpected(network.error());
  peers->network_ = std::move(*network);
  peers->self_ = advertised_member(config, folder.node(), peers->network_->port());
  peers->addresses_ = std::make_unique<Addresses>(
      replica::AddressBook(peers->self_, peers->listed_), *peers->network_);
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
  large_messages_ = std::make_unique<LargeMessages>(raft);
  joiner_ = std::make_unique<Joiner>(
      Joiner::Context{.self = self_,
                      .cluster = folder_.cluster(),
                      .listed = listed_,
                      .instance = instance_,
                      .asker = asker_,
                      .addresses = *addresses_,
                      .state = state_,
                      .raft = raft,
                      .members = [this] { return members(); },
                      .leave = [this](const std::string& why) { leave(why); }});
  takeover_answers_ = std::make_unique<TakeoverAnswers>(
      TakeoverAnswers::Context{.folder = folder_,
                               .state = state_,
                               .raft = raft,
                               .hears_leader = [this] { return hears_from_leader(state_); },
                               .restart = on_takeover_});
  takeover_ = std::make_unique<Takeover>(
      Takeover::Context{folder_, self_.site, asker_, *addresses_, *takeover_answers_});
}

void Peers::start() {
  if (!folder_.why_stopped().empty()) return end(folder_.why_stopped());
  if (asker_.access()->closed()) explain_closed_port();
  guard_.port_opened();
  large_messages_->start();
  network_->start();
  joiner_->start();
  takeover_answers_->start();
  takeover_->start();
  post_look();
}

void Peers::stop() {
  if (network_) network_->stop();
  if (large_messages_) large_messages_->stop();
  if (receiver_) receiver_->stop();
  if (sender_) sender_->stop();
  if (joiner_) joiner_->stop();
  if (takeover_) takeover_->stop();
  if (takeover_answers_) takeover_answers_->stop();
}

void Peers::send(raft::NodeId to, peer::Message message) {
  network_->post_send(to, std::move(message));
}

bool Peers::reaches(raft::NodeId member) const {
  return addresses_->with_book(
      [member](const replica::AddressBook& book) { return book.is_linked(member); });
}

std::vector<raft::NodeId> Peers::reached_members(Audience audience) const {
  const std::shared_ptr<const Members> all = members();
  const raft::Member* self = raft::find_member(*all, self_.id);
  std::vector<raft::NodeId> reached;
  for (const raft::Member& member : *all) {
    const bool near =
        !member.replica || (self != nullptr && self->replica && self->site == member.site);
    if (member.id == self_.id || (audience == Audience::kNear && !near)) continue;
    if (reaches(member.id)) reached.push_back(member.id);
  }
  return reached;
}

void Peers::set_access(peer::Access access) {
  const bool closes = access.closed() && !asker_.access()->closed();
  asker_.set_access(access);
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
  const auto access = asker_.access();
  return access->secret.empty() && !access->closed() && certificates_.for_peers() == nullptr;
}

// The port stays open for members. Without them, nobody could change the users back.
void Peers::set_users_required(bool required) {
  if (users_required_.exchange(required) || !required || !trusts_strangers()) return;
  log_warning(
      "clients need a user, but members need no secret: no node may join, and a program that "
      "reaches the peer port can pose as a member. Set raft.secret or tls.peers on all nodes");
}

void Peers::members_changed(const std::vector<raft::Member>& members) {
  members_.store(std::make_shared<const Members>(members));
  addresses_->configure(members);
}

void Peers::send_snapshot(const raft::Member& member, raft::Index at_least) {
  const Members links = addresses_->links();
  const raft::Member* link = raft::find_member(links, member.id);
  const raft::Member peer = link != nullptr ? *link : member;
  // The end of the running transfer answers this request too.
  if (snapshot_receiver_.load() == peer.id) return;
  auto may_go_on = snapshot_turns_.begin(member.replica);
  if (!may_go_on) return raft_->post(replica::RaftStage::SnapshotSent{peer.id, {}, false});
  snapshot_receiver_.store(peer.id);
  log_info("node {} at {} needs a snapshot", peer.id, peer.peer_address);
  snapshotter_->post_stream(at_least, [this, peer, may_go_on = std::move(*may_go_on)](
                                          Result<replica::SnapshotSource> source) {
    if (!source) {
      log_warning("no snapshot for node {}: {}", peer.id, source.error().message);
      end_snapshot();
      const bool damaged = reports_damage(source.error().message);
      return raft_->post(replica::RaftStage::SnapshotSent{peer.id, {}, false, damaged});
    }
    const raft::EntryId last = source->meta.last;
    sender_->send(
        peer.id, peer.peer_address, std::move(source->files), std::move(source->meta),
        [this, id = peer.id, last](Status sent) {
          if (sent) log_info("node {} has the snapshot at index {}", id, last.index);
          if (!sent) log_warning("snapshot for node {}: {}", id, sent.error().message);
          end_snapshot();
          const bool damaged = !sent && sent.error().message.starts_with(peer::kSnapshotDamaged);
          raft_->post(replica::RaftStage::SnapshotSent{id, last, sent.has_value(), damaged});
        },
        may_go_on);
  });
}

void Peers::end_snapshot() {
  snapshot_receiver_.store(raft::kNoNode);
  snapshot_turns_.end();
}

Status Peers::install(replica::Snapshot snapshot) {
  log_info("installing a snapshot at index {}", snapshot.meta.last.index);
  auto outcome = std::make_shared<std::promise<Status>>();
  std::future<Status> installed = outcome->get_future();
  raft_->post(replica::RaftStage::Install{std::move(snapshot),
                                          [outcome](Status done) { outcome->set_value(done); }});
  return installed.get();
}

void Peers::leave(const std::string& why) {
  end(fmt::format("{}: stopping. No node can use its data folder {} any more", why,
                  folder_.path()));
}

void Peers::peer_refused_us(raft::NodeId, std::string why) {
  if (std::optional<Invitation> invitation = Invitation::parse(why))
    return takeover_answers_->post(std::move(*invitation));
  // Otherwise this node would serve again if it were restarted out of the new cluster's reach.
  if (why.find(peer::kGivenUp) != std::string::npos && !ended_.load()) {
    if (Status noted = folder_.note_stopped(why); !noted) log_error("{}", noted.error().message);
  }
  leave(why);
}

// A takeover may yet come to nothing, so nobody is stopped before its cluster has committed an
// entry.
std::optional<std::string> Peers::farewell_to(const peer::Greeting& greeting,
                                              std::optional<std::string> usual) {
  const std::optional<Lineage>& lineage = folder_.lineage();
  if (!lineage) return usual;
  const bool established = is_established(*lineage, state_);
  if (usual && raft::contains(lineage->kept, greeting.from)) {
    return Invitation{folder_.cluster(), *lineage, established}.text();
  }
  if (!established) return std::nullopt;
  if (usual || greeting.to != self_.id || !raft::contains(lineage->given_up, greeting.from))
    return usual;
  return fmt::format("cluster {} {} for another takeover, by cluster {}", greeting.cluster,
                     peer::kGivenUp, folder_.cluster());
}

void Peers::end(std::string message) {
  if (!ended_.exchange(true)) on_end_(std::move(message));
}

void Peers::peer_message(raft::NodeId from, peer::Message message) {
  const auto is_news = [from](replica::AddressBook& book) {
    return book.heard_from_stranger(from);
  };
  if (raft::find_member(*members(), from) == nullptr && addresses_->with_book(is_news)) post_look();
  if (auto* published = std::get_if<peer::PublishedMessage>(&message)) {
    return on_published_(from, std::move(*published));
  }
  auto* request = std::get_if<peer::Request>(&message);
  if (request != nullptr && is_survey_note(*request)) {
    if (raft::find_member(*members(), from) == nullptr) return;
    return on_survey_note_(from, std::move(request->words));
  }
  large_messages_->pass({from, std::move(message)});
}

void Peers::peer_linked(raft::NodeId peer) {
  addresses_->with_book([peer](replica::AddressBook& book) { book.set_linked(peer, true); });
  raft_->post(replica::RaftStage::Linked{peer});
  joiner_->linked();
}

void Peers::peer_unlinked(raft::NodeId peer) {
  addresses_->with_book([peer](replica::AddressBook& book) { book.set_linked(peer, false); });
}

// Without a secret or a certificate, the dialler has proved nothing. It counts only if it could
// also stop this node as a client.
void Peers::dialled_by_other_cluster(const peer::Greeting& greeting) {
  if (bypasses_users()) return;
  if (std::optional<std::string> why = guard_.dialled_by(greeting)) end(std::move(*why));
}

void Peers::snapshot_stream(raft::NodeId from, net::Socket socket, std::string already_read) {
  receiver_->receive(from, std::move(socket), std::move(already_read));
}

std::string Peers::identification() const {
  return fmt::format("{} {} {}", folder_.cluster(), self_.id, self_.client_address);
}

// See questions.h.
void Peers::outsider_request(std::vector<std::string> words,
                             std::function<void(bool ok, std::string text)> answer) {
  const auto is = [&](std::string_view name, size_t size) {
    return words.size() == size && words[0] == name;
  };
  if (is("cluster", 1) && guard_.listens_for_members()) {
    return answer(false, "TRYAGAIN that node has just founded its cluster");
  }
  if (is("cluster", 1)) return answer(true, folder_.cluster());
  if (is("empty", 1) && !hears_from_leader(state_)) {
    return answer(false, fmt::format("CLUSTERDOWN the node at {} has data, but no leader: see RAFT "
                                     "MEMBERS there",
                                     self_.peer_address));
  }
  if (is("identify", 1)) return answer(true, identification());
  if (is("members", 1)) return answer(true, links_text(addresses_->links()));
  if (is("instance", 1)) return answer(true, instance_);
  if (is("kind", 1)) return answer(true, self_.replica ? "replica" : "learner");
  if (is("level", 1)) {
    return answer(true, fmt::format("{} {}", state_.feature_level.load(), kFeatureLevelMax));
  }
  if (is("meet", 4)) {
    const raft::NodeId node(parse_number<uint64_t>(words[2]).value_or(0));
    if (words[1] == folder_.cluster() && replica::is_address(words[3])) {
      addresses_->with_book([&](replica::AddressBook& book) { book.told(node, words[3]); });
    }
    return answer(true, identification() + "\n" + links_text(addresses_->links()));
  }
  if (is("add", 4) || is("add", 5) || is("add", 7) || TakeoverAnswers::is_question(words)) {
    if (words[0] == "add" && trusts_strangers() && !users_known_.load()) {
      return answer(false, "TRYAGAIN that node does not know yet whether the cluster has users");
    }
    if (bypasses_users() && words[0] != "standing") {
      return answer(false, "ERR this cluster has users: set raft.secret or tls.peers on all nodes");
    }
    if (words[0] != "add") return takeover_answers_->post(std::move(words), std::move(answer));
    return raft_->post(
        replica::RaftStage::Change{replica::decode_admin_request(words), std::move(answer)});
  }
  answer(false, fmt::format("{}; is the asker of a newer version?", kUnknownQuestion));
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
      "an empty folder and --join",
      from);
}

void Peers::peer_note(peer::NoteSeverity severity, std::string text) {
  if (severity == peer::NoteSeverity::kInfo) return log_info("{}", text);
  log_warning("{}", text);
}

}  // namespace kvorum::server
