// Peers: this node's part in the cluster's network. It owns the links to other members, sends and
// receives snapshots, and hosts identity::Core. It carries messages between the raft
// stage and the network, and decides nothing about consensus.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/feature_level.h"
#include "base/published.h"
#include "config/config.h"
#include "node/certificates.h"
#include "node/folder/data_folder.h"
#include "node/peers/first_calls.h"
#include "node/peers/generated_secret.h"
#include "node/peers/identity_host.h"
#include "node/peers/large_messages.h"
#include "node/peers/peer_access.h"
#include "node/peers/snapshot_turns.h"
#include "peer/network.h"
#include "peer/snapshot_receiver.h"
#include "peer/snapshot_sender.h"
#include "replica/node_state.h"
#include "replica/peer_gateway.h"
#include "replica/raft_stage.h"
#include "replica/snapshotter.h"
#include "server/peer_services.h"

namespace kvorum::server {

class Peers final : public replica::PeerGateway, public PeerServices, private peer::Handler {
 public:
  static Result<std::unique_ptr<Peers>> open(const Config& config, const DataFolder& folder,
                                             replica::NodeState& state,
                                             const Certificates& certificates, Endings endings);
  ~Peers() override;

  // This node as the other members see it at its start.
  const raft::Member& self() const { return self_; }
  // Any thread. Where clients reach it now; empty without a TCP port.
  std::string client_address() const { return *client_address_.load(); }
  // Any thread. See FirstCalls and identity::Core.
  bool holds_back() const {
    return first_calls_.is_waiting() || identity_->read(std::mem_fn(&identity::Core::holds_back));
  }

  void attach(replica::RaftStage& raft, replica::Snapshotter& snapshotter);
  // Call this if an option has changed that decides who may connect. One thread at a time.
  void set_access(const Config& config);
  // Follows the options that announce an address for clients. One thread at a time.
  void announce(const Config& config);
  // Sets what PeerGateway's functions of the same names do, on any thread. Call this before
  // start().
  void on_divergence(std::function<void(std::string)> diverged, std::function<void()> rebuilt) {
    on_diverged_ = std::move(diverged);
    on_rebuilt_ = std::move(rebuilt);
  }
  // Sets the callback for messages to the client loops. It runs on the network's thread. Call this
  // before start().
  using LoopMessageHeard = std::function<void(raft::NodeId from, peer::LoopMessage message)>;
  void on_loop_message(LoopMessageHeard heard) { on_loop_message_ = std::move(heard); }
  void start();
  // No more messages arrive after it returns. Call this before the raft stage ends.
  void stop();
  // Call this regularly.
  void post_look();

  std::shared_ptr<const std::vector<raft::Member>> members() const override {
    return members_.load();
  }
  bool reaches(raft::NodeId member) const override;
  std::vector<raft::NodeId> reached_members(Audience audience) const override;
  void set_users_required(bool required) override;
  void note_users_known() override;
  Result<std::string> generated_secret() const override;
  bool is_closed() const override { return asker_.access()->closed(); }
  void send_later(raft::NodeId to, peer::Message message) override {
    network_->post_send_later(to, std::move(message));
  }
  void post_add(std::string address, replica::AdminDone done) override {
    identity_->post_add(std::move(address), std::move(done));
  }
  void post_takeover(identity::TakeoverRequest request, TakeoverDone done) override {
    identity_->post_takeover(std::move(request), std::move(done));
  }
  identity::Lineage lineage() const override {
    return identity_->read(std::mem_fn(&identity::Core::lineage));
  }
  std::vector<std::string> rivals() const override {
    return identity_->read(std::mem_fn(&identity::Core::rivals));
  }

  void send(raft::NodeId to, peer::Message message) override;
  void members_changed(const std::vector<raft::Member>& members) override;
  void send_snapshot(const raft::Member& member, raft::Index at_least) override;
  void removed() override { identity_->tell(&identity::Core::removed); }
  void forbid_restart(const std::string& why) override;
  void diverged(std::string how) override { on_diverged_(std::move(how)); }
  void rebuilt() override { on_rebuilt_(); }

 private:
  using Members = std::vector<raft::Member>;

  Peers(const Config& config, const DataFolder& folder, const replica::NodeState& state,
        const Certificates& certificates);

  void peer_message(raft::NodeId from, peer::Message message) override;
  void peer_sends_much() override { raft_->post(replica::RaftStage::Receiving{}); }
  void peer_linked(raft::NodeId peer) override;
  void peer_unlinked(raft::NodeId peer) override;
  void peer_refused_us(raft::NodeId, std::string why) override;
  peer::Refusal dialled_by_other_cluster(const peer::Greeting& greeting,
                                         peer::Refusal usual) override;
  void greeted_by_other_cluster(const peer::Greeting& greeting, bool same_machine) override;
  void snapshot_stream(raft::NodeId from, net::Socket socket, std::string already_read) override;
  void outsider_request(std::vector<std::string> words,
                        std::function<void(bool ok, std::string text)> answer) override;
  std::string refusal_of(raft::NodeId from) override;
  void peer_note(peer::NoteSeverity severity, std::string text) override;

  // Runs on the receiver's thread, and blocks until the snapshot is installed.
  Status install(replica::Snapshot snapshot);
  void end_snapshot(raft::NodeId member, bool delivered);

  // These are in peers_access.cc.
  GeneratedSecret::Host secret_host(const DataFolder& folder);
  void begin_access();
  void maintain_secret();
  void access_changed(const peer::Access& access);
  void explain_closed_port() const;
  bool trusts_strangers() const;
  identity::Trust trust() const;

  const replica::NodeState& state_;
  const Certificates& certificates_;
  std::function<void(std::string)> on_diverged_;
  std::function<void()> on_rebuilt_;
  LoopMessageHeard on_loop_message_;
  raft::Member self_;
  std::string client_host_;  // unless an option names another
  Published<std::string> client_address_{std::make_shared<const std::string>()};
  std::string stopped_path_;
  PeerAccess access_;
  GeneratedSecret secret_;  // after start(), only for IdentityHost::post_file_work
  FirstCalls first_calls_;
  Asker asker_;
  Published<Members> members_;
  std::unique_ptr<peer::Network> network_;
  std::unique_ptr<IdentityHost> identity_;
  std::unique_ptr<peer::SnapshotSender> sender_;
  std::unique_ptr<peer::SnapshotReceiver> receiver_;
  std::unique_ptr<LargeMessages> large_messages_;
  replica::RaftStage* raft_ = nullptr;
  replica::Snapshotter* snapshotter_ = nullptr;
  std::atomic<bool> users_known_{false};
  const SystemClock clock_{};
  SnapshotTurns snapshot_turns_{clock_, state_};
  std::atomic<raft::NodeId> snapshot_receiver_{raft::kNoNode};
};

}  // namespace kvorum::server
