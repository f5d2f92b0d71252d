// The part of Peers that decides whom the peer port admits, and whom this node believes.

#include <utility>

#include "base/logger.h"
#include "node/peers/peers.h"
#include "peer/handshake.h"
#include "raft/configuration.h"

namespace kvorum::server {

GeneratedSecret::Host Peers::secret_host(const DataFolder& folder) {
  const auto send_note = [this](raft::NodeId to, GeneratedSecret::Note note) {
    send(to, peer::Request{0, std::move(note)});
  };
  const auto store = [this, path = folder.path(), node = folder.node()](const KeptSecret& secret) {
    if (const Status stored = write_kept_secret(path, node, secret); !stored) {
      log_debug("{}; it is tried again", stored.error().message);
      return false;
    }
    access_.change([&secret](PeerAccess::Facts& facts) { facts.generated = secret; });
    return true;
  };
  return {send_note, store, [this] { return access_.facts().configured.secret; }};
}

// A single node has its secret before the first client can ask for it.
void Peers::begin_access() {
  const std::shared_ptr<const Members> all = members();
  const bool is_alone = all->size() == 1 && all->front().id == self_.id;
  if (is_alone && network_->port() != 0 && !state_.read_only.load()) {
    secret_.look(GeneratedSecret::Lead{{}, {}, state_.feature_level.load()});
  }
  access_.change([](PeerAccess::Facts& facts) { facts.awaits_users = facts.generated.is_agreed; });
}

void Peers::maintain_secret() {
  if (network_->port() == 0 || state_.read_only.load()) return;
  raft_->post(replica::RaftStage::Inspect{[this](const raft::CoreStatus& status) {
    std::optional<GeneratedSecret::Lead> lead;
    if (status.role == raft::Role::kLeader) {
      lead = {status.hard_state.term, raft::others(status.configuration, status.id),
              status.committed_configuration.level};
    }
    identity_->post_file_work([this, lead] { secret_.look(lead); });
  }});
}

Result<std::string> Peers::generated_secret() const {
  if (network_->port() == 0) return fail("ERR this node has no peer port: set raft.peer_port");
  const PeerAccess::Facts facts = access_.facts();
  if (!facts.configured.secret.empty() && facts.configured.secret != facts.generated.text) {
    return fail("ERR this node has raft.secret, which is never shown: give new members the same");
  }
  if (facts.generated.text.empty()) return fail("TRYAGAIN the leader has not sent a secret yet");
  return facts.generated.text;
}

void Peers::set_access(const Config& config) {
  access_.change([&config](PeerAccess::Facts& facts) {
    facts.configured = access_of(config);
    facts.has_certificates = config.tls.peers;
  });
}

void Peers::access_changed(const peer::Access& access) {
  const bool closes = access.closed() && !asker_.access()->closed();
  asker_.set_access(access);
  sender_->set_access(access);
  network_->post_access(access);
  if (closes) explain_closed_port();
}

// A single node works without a peer port. Members of a cluster cannot connect again, and may lose
// their majority.
void Peers::explain_closed_port() const {
  const size_t count = members()->size();
  if (count <= 1) return;
  log_error(
      "{}. The other {} members can't connect to this one, nor it to them; links that stand stay "
      "until they break. No data are lost, but writes need a majority. To end this, {}",
      kWhyClosed, count - 1, kHowToOpen);
}

bool Peers::trusts_strangers() const {
  return asker_.access()->admits_anonymous(/*same_machine=*/true) &&
         certificates_.for_peers() == nullptr;
}

// Until the generated secret is agreed, the port stays open for members, but not for changes.
identity::Trust Peers::trust() const {
  // A member that joined now would serve a part of the data.
  if (state_.loading.prepares()) return identity::Trust::kNotKnownYet;
  const bool known = users_known_.load();
  const bool needs_login = access_.facts().needs_login;
  if (!trusts_strangers()) return identity::Trust::kYes;
  if (needs_login) return identity::Trust::kNo;
  return known ? identity::Trust::kYes : identity::Trust::kNotKnownYet;
}

void Peers::set_users_required(bool required) {
  bool begins = false;
  access_.change([required, &begins](PeerAccess::Facts& facts) {
    begins = required && !facts.needs_login;
    facts.needs_login = required;
  });
  if (!begins || !trusts_strangers() || network_->port() == 0) return;
  log_warning(
      "clients must log in, but the peer port needs no secret until the upgrade is finished and "
      "all "
      "members have answered the leader. Until then no node may join, and a program that reaches "
      "the peer port can pose as a member. To close the port now, set raft.secret on all members");
}

// During a replay, the users are those of the past.
void Peers::note_users_known() {
  users_known_.store(true);
  if (state_.loading.active()) return;
  access_.change([](PeerAccess::Facts& facts) { facts.awaits_users = false; });
}

// A node that has lost its data folder has lost the generated secret too, so the caller cannot
// prove anything. It is believed if the node has served nobody yet, or if it could send SHUTDOWN.
void Peers::greeted_by_other_cluster(const peer::Greeting& greeting, bool same_machine) {
  const bool is_early = first_calls_.is_waiting();
  if (!access_.facts().configured.secret.empty()) return;
  if (!is_early &&
      (!asker_.access()->admits_anonymous(same_machine) || trust() != identity::Trust::kYes)) {
    return;
  }
  first_calls_.called();
  identity_->post([dialler = identity::Dialler{greeting.cluster, greeting.from, greeting.to}](
                      identity::Core& core) { static_cast<void>(core.dialled_by(dialler)); });
}

}  // namespace kvorum::server
