#include "node/peers/peers.h"

#include <future>
#include <utility>

#include "base/clock.h"
#include "base/damage.h"
#include "base/logger.h"
#include "base/replace_file.h"
#include "config/log_memory.h"
#include "node/peers/own_address.h"
#include "peer/handshake.h"
#include "peer/snapshot_protocol.h"
#include "raft/configuration.h"
#include "server/channel/channel.h"

namespace kvorum::server {

namespace {

// Less time than it takes to elect another leader.
constexpr std::chrono::milliseconds kConfirmedFor{100};

}  // namespace

Peers::Peers(const Config& config, const DataFolder& folder, const replica::NodeState& state,
             const Certificates& certificates)
    : state_(state),
      certificates_(certificates),
      access_({access_of(config), read_kept_secret(folder.path(), folder.node()), config.tls.peers},
              [this](const peer::Access& access) { access_changed(access); }),
      secret_(access_.facts().generated, secret_host(folder)),
      asker_(access_.facts().access(), certificates),
      members_(std::make_shared<const Members>()) {}

Peers::~Peers() {
  stop();
}

Result<std::unique_ptr<Peers>> Peers::open(const Config& config, const DataFolder& folder,
                                           replica::NodeState& state,
                                           const Certificates& certificates, Endings endings) {
  std::unique_ptr<Peers> peers(new Peers(config, folder, state, certificates));
  const std::vector<std::string> listed = listed_addresses(config);
  const peer::Identity identity{folder.node(), folder.cluster(), *peers->asker_.access(),
                                [&certificates] { return certificates.for_peers(); }};
  peer::NetworkOptions options;
  options.bind = config.server.bind;
  options.port = peer_port_of(config);
  options.unsent_bytes_max = log_memory_of(config).unsent_bytes;
  auto network = peer::Network::open(identity, options, *peers);
  if (!network && config.raft.peer_port == 0 && !config.embedded && listed.empty()) {
    log_warning("no peer port, so no other node can join: {}; choose one with --peer-port",
                network.error().message);
    options.port = 0;
    network = peer::Network::open(identity, options, *peers);
  }
  if (!network) return tl::unexpected(network.error());
  peers->network_ = std::move(*network);
  peers->self_ = advertised_member(config, folder.node(), peers->network_->port());
  if (folder.is_new() && listed.empty() && peers->network_->port() != 0) {
    peers->first_calls_.await(config, peers->self_.peer_address);
  }
  peers->client_host_ = usual_client_host(config, peers->network_->port());
  peers->client_address_.store(std::make_shared<const std::string>(peers->self_.client_address));
  peers->stopped_path_ = path_of(folder.path(), identity::Save::File::kStopped);
  peers->identity_ = std::make_unique<IdentityHost>(
      identity::Options{peers->self_, listed, random_u64(), folder.path(),
                        has_peer_credentials(config), state.read_only.load()},
      folder.stored_identity(),
      IdentityHost::Parts{
          state, peers->asker_, *peers->network_, [raw = peers.get()] { return raw->trust(); },
          [raw = peers.get()] { return raw->receiver_->is_receiving(); }, std::move(endings)});
  peer::SnapshotSenderOptions sending;
  sending.bytes_per_second = config.raft.snapshot_bytes_per_second;
  peers->sender_ = std::make_unique<peer::SnapshotSender>(identity, sending);
  peer::SnapshotReceiverOptions receiving;
  receiving.report = [&state](peer::SnapshotArrival arrival) {
    state.snapshot_arrives.store(arrival == peer::SnapshotArrival::kBegun);
    state.snapshot_lacks_room.store(arrival == peer::SnapshotArrival::kLacksRoom);
  };
  peers->receiver_ = std::make_unique<peer::SnapshotReceiver>(
      folder.path(),
      [raw = peers.get()](std::string path, raft::SnapshotMeta meta) {
        return raw->install({std::move(path), std::move(meta)});
      },
      std::move(receiving));
  return peers;
}

void Peers::attach(replica::RaftStage& raft, replica::Snapshotter& snapshotter) {
  raft_ = &raft;
  snapshotter_ = &snapshotter;
  large_messages_ = std::make_unique<LargeMessages>(raft);
}

void Peers::start() {
  begin_access();
  if (!identity_->start(*raft_)) return;
  // The log of such a node is not stored, so no member may hear of it.
  if (state_.read_only.load()) return;
  if (asker_.access()->closed()) explain_closed_port();
  large_messages_->start();
  network_->start();
}

void Peers::post_look() {
  identity_->post(&identity::Core::look);
  if (users_known_.load()) note_users_known();
  maintain_secret();
  first_calls_.expect(*members(), self_.id);
}

void Peers::stop() {
  if (network_) network_->stop();
  if (large_messages_) large_messages_->stop();
  if (receiver_) receiver_->stop();
  if (sender_) sender_->stop();
  if (identity_) identity_->stop();
}

void Peers::send(raft::NodeId to, peer::Message message) {
  if (!state_.read_only.load(std::memory_order_relaxed))
    network_->post_send(to, std::move(message));
}

bool Peers::reaches(raft::NodeId member) const {
  return identity_->read([member](const identity::Core& core) { return core.is_linked(member); });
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

void Peers::announce(const Config& config) {
  const std::string address = client_address_of(config, client_host_);
  if (address == client_address()) return;
  client_address_.store(std::make_shared<const std::string>(address));
  identity_->post([address](identity::Core& core) { core.set_client_address(address); });
}

void Peers::forbid_restart(const std::string& why) {
  const std::string text =
      fmt::format("{}. No node starts on this folder while {} exists\n", why, stopped_path_);
  if (const Status saved = replace_file(stopped_path_, text); !saved) {
    log_error("{}", saved.error().message);
  }
}

void Peers::members_changed(const std::vector<raft::Member>& members) {
  members_.store(std::make_shared<const Members>(members));
  identity_->members_changed(members);
}

void Peers::send_snapshot(const raft::Member& member, raft::Index at_least) {
  const Members links = identity_->read(std::mem_fn(&identity::Core::links));
  const raft::Member* link = raft::find_member(links, member.id);
  const raft::Member peer = link != nullptr ? *link : member;
  // The end of the running transfer answers this request too.
  if (snapshot_receiver_.load() == peer.id) return;
  auto may_go_on =
      snapshot_turns_.is_due(peer.id) ? snapshot_turns_.begin(member.replica) : std::nullopt;
  if (!may_go_on) return raft_->post(replica::RaftStage::SnapshotSent{peer.id, {}, false});
  snapshot_receiver_.store(peer.id);
  log_info("node {} at {} needs a snapshot", peer.id, peer.peer_address);
  snapshotter_->post_stream(at_least, [this, peer, may_go_on = std::move(*may_go_on)](
                                          Result<replica::SnapshotSource> source) {
    if (!source) {
      log_warning("no snapshot for node {}: {}", peer.id, source.error().message);
      end_snapshot(peer.id, false);
      const bool damaged = reports_damage(source.error().message);
      return raft_->post(replica::RaftStage::SnapshotSent{peer.id, {}, false, damaged});
    }
    const raft::EntryId last = source->meta.last;
    sender_->send(
        peer.id, peer.peer_address, std::move(source->files), std::move(source->meta),
        [this, id = peer.id, last](Status sent) {
          if (sent) log_info("node {} has the snapshot at index {}", id, last.index);
          if (!sent) {
            log_warning("snapshot for node {}: {}", id, sent.error().message);
            identity_->tell([id](identity::Core& core) { core.snapshot_failed(id); });
          }
          end_snapshot(id, sent.has_value());
          const bool damaged = !sent && sent.error().message.starts_with(peer::kSnapshotDamaged);
          raft_->post(replica::RaftStage::SnapshotSent{id, last, sent.has_value(), damaged});
        },
        may_go_on);
  });
}

void Peers::end_snapshot(raft::NodeId member, bool delivered) {
  delivered ? snapshot_turns_.forget_failures(member) : snapshot_turns_.failed(member);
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

void Peers::peer_refused_us(raft::NodeId, std::string why) {
  identity_->post([why = std::move(why)](identity::Core& core) { core.turned_away(why); });
}

void Peers::peer_message(raft::NodeId from, peer::Message message) {
  const bool is_member = raft::find_member(*members(), from) != nullptr;
  if (!is_member) {
    identity_->tell([from](identity::Core& core) { core.heard_from_stranger(from); });
  }
  if (auto* note = std::get_if<peer::Request>(&message);
      note != nullptr && note->id == 0 && GeneratedSecret::carries(note->words)) {
    return identity_->post_file_work([this, from, words = std::move(note->words)] {
      secret_.heard(from, words, raft::Term(state_.term.load()));
    });
  }
  if (auto* note = std::get_if<peer::LoopMessage>(&message)) {
    // A member that this node does not know yet may publish, but ask nothing.
    const bool has_messages = note->kind == static_cast<uint8_t>(NoteKind::kMessages);
    if (has_messages || is_member) on_loop_message_(from, std::move(*note));
    return;
  }
  large_messages_->pass({from, std::move(message)});
}

void Peers::peer_linked(raft::NodeId peer) {
  snapshot_turns_.forget_failures(peer);
  identity_->tell([peer](identity::Core& core) { core.set_linked(peer, true); });
  raft_->post(replica::RaftStage::Linked{peer});
  identity_->post_file_work([this, peer] { secret_.linked(peer); });
  maintain_secret();
}

void Peers::peer_unlinked(raft::NodeId peer) {
  identity_->tell([peer](identity::Core& core) { core.set_linked(peer, false); });
}

peer::Refusal Peers::dialled_by_other_cluster(const peer::Greeting& greeting, peer::Refusal usual) {
  identity_->tell([&](identity::Core& core) {
    const auto rejection = core.dialled_by({greeting.cluster, greeting.from, greeting.to});
    if (rejection) usual = {rejection->is_final ? "REMOVED" : "REFUSED", rejection->why};
  });
  return usual;
}

void Peers::snapshot_stream(raft::NodeId from, net::Socket socket, std::string already_read) {
  receiver_->receive(from, std::move(socket), std::move(already_read));
}

void Peers::outsider_request(std::vector<std::string> words,
                             std::function<void(bool ok, std::string text)> answer) {
  identity_->post_question(std::move(words), std::move(answer));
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
  return identity::not_a_member(from);
}

void Peers::peer_note(peer::NoteSeverity severity, std::string text) {
  if (severity == peer::NoteSeverity::kInfo) return log_info("{}", text);
  log_warning("{}", text);
}

}  // namespace kvorum::server
