// Peers: this node's part in the cluster's network. It owns the links to other members, sends and
// receives snapshots, and makes this node join the cluster. It carries messages between the raft
// stage and the network, and decides nothing about consensus.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "base/mailbox.h"
#include "base/stage_thread.h"
#include "config/config.h"
#include "peer/network.h"
#include "peer/snapshot_receiver.h"
#include "peer/snapshot_sender.h"
#include "replica/node_state.h"
#include "replica/peer_gateway.h"
#include "replica/raft_stage.h"
#include "replica/snapshotter.h"
#include "server/certificates.h"
#include "server/data_folder.h"

namespace kvorum::server {

// The addresses that the cluster's configuration has for a node. They follow from raft.advertise,
// raft.advertise_client and the sockets. `peer_port` is the port that was bound; 0 leaves the peer
// address empty.
raft::Member advertised_member(const Config& config, raft::NodeId id, uint16_t peer_port);

peer::Access access_of(const Config& config);

// Asks the member at raft.join for the id of its cluster. Retries for a while.
Result<std::string> ask_cluster(const Config& config);

class Peers final : public replica::PeerGateway, private peer::Handler, private Stage {
 public:
  // `removed` is called if this node is no longer a member: once, on any thread.
  static Result<std::unique_ptr<Peers>> open(const Config& config, const DataFolder& folder,
                                             const replica::NodeState& state,
                                             const Certificates& certificates,
                                             std::function<void(std::string)> removed);
  ~Peers() override;

  // This node as the other members see it.
  const raft::Member& self() const { return self_; }

  void attach(replica::RaftStage& raft, replica::Snapshotter& snapshotter);
  // Call this if an option has changed that decides who may connect. One thread at a time.
  void set_access(peer::Access access);
  // Any thread: whether clients without a password may not do everything.
  void set_users_required(bool required);
  // Sets what PeerGateway's functions of the same names do, on any thread. Call this before
  // start().
  void on_divergence(std::function<void(std::string)> diverged, std::function<void()> rebuilt) {
    on_diverged_ = std::move(diverged);
    on_rebuilt_ = std::move(rebuilt);
  }
  void start();
  // No more messages arrive after it returns. Call this before the raft stage ends.
  void stop();
  void broadcast(peer::Message message) { network_->post_send_all(std::move(message)); }
  // Call this regularly. Makes this node join if it is not a member, and announces its addresses if
  // they have changed.
  void post_look() { mailbox_.post(Look{}); }
  // RAFT ADD: asks the node at this peer address for its identity, then has it added as a learner.
  void post_add(std::string address, replica::AdminDone done) {
    mailbox_.post(Add{std::move(address), std::move(done)});
  }

  void send(raft::NodeId to, peer::Message message) override;
  void level_is(uint32_t level) override;
  void members_changed(const std::vector<raft::Member>& members) override;
  void send_snapshot(const raft::Member& peer, raft::Index at_least) override;
  void removed() override;
  void diverged(std::string how) override { on_diverged_(std::move(how)); }
  void rebuilt() override { on_rebuilt_(); }

 private:
  struct Look {};
  struct Add {
    std::string address;
    replica::AdminDone done;
  };
  using Task = std::variant<Look, Add>;

  Peers(const Config& config, const DataFolder& folder, const replica::NodeState& state,
        const Certificates& certificates, std::function<void(std::string)> removed);

  void peer_message(raft::NodeId from, peer::Message message) override;
  void peer_linked(raft::NodeId peer) override;
  void peer_refused_us(raft::NodeId peer, std::string why) override;
  void snapshot_stream(raft::NodeId from, net::Socket socket, std::string already_read) override;
  void outsider_request(std::vector<std::string> words,
                        std::function<void(bool ok, std::string text)> answer) override;
  std::string refusal_of(raft::NodeId from) override;
  void peer_note(peer::NoteSeverity severity, std::string text) override;

  // Runs on the receiver's thread, and blocks until the snapshot is installed.
  Status install(replica::Snapshot snapshot);

  void explain_closed_port() const;
  uint64_t oldest_version() const;

  // These functions run on the thread "joiner".
  bool drain() override;
  void look();
  void add(Add& request);
  void join();
  Result<std::string> ask(const std::string& address, const std::vector<std::string>& words) const;
  Result<std::string> ask_known_member(const std::string& address,
                                       const std::vector<std::string>& words) const;
  uint32_t ask_supported_level(const std::string& address) const;
  Result<std::string> ask_to_be_added() const;
  Status compare_clusters();
  void learn_members();
  std::vector<raft::Member> ask_members(const std::string& address) const;
  void find_stranger(raft::NodeId stranger, const std::vector<raft::Member>& known);
  void change_addresses();
  bool runs_elsewhere(const raft::Member& self) const;
  void ask_for_new_address(const std::vector<raft::Member>& known);

  const std::string join_address_;
  const std::string cluster_;
  const replica::NodeState& state_;
  const Certificates& certificates_;
  const std::function<void(std::string)> on_removed_;
  std::function<void(std::string)> on_diverged_;
  std::function<void()> on_rebuilt_;
  raft::Member self_;
  std::shared_ptr<const peer::Access> access() const { return std::atomic_load(&access_); }
  std::shared_ptr<const peer::Access> access_;  // any thread, like members_
  // The level of the newest configuration; kNoLevel while this node is not a member.
  static constexpr uint32_t kNoLevel = UINT32_MAX;
  std::atomic<uint32_t> level_{kNoLevel};
  using Members = std::vector<raft::Member>;
  std::shared_ptr<const Members> members() const { return std::atomic_load(&members_); }
  std::shared_ptr<const Members> members_;  // any thread, through std::atomic_load and _store
  std::unique_ptr<peer::Network> network_;
  std::unique_ptr<peer::SnapshotSender> sender_;
  std::unique_ptr<peer::SnapshotReceiver> receiver_;
  replica::RaftStage* raft_ = nullptr;
  replica::Snapshotter* snapshotter_ = nullptr;
  bool trusts_strangers() const;
  std::atomic<bool> users_required_{false};
  std::atomic<bool> removed_{false};
  std::atomic<bool> sending_{false};
  // sent a message, but is not a known member; 0 if there is none
  std::atomic<uint64_t> stranger_{0};

  StageThread joiner_{"joiner"};
  Mailbox<Task> mailbox_{1 << 10, joiner_.waker()};
  std::vector<Task> inbox_;
  std::atomic<bool> change_under_way_{false};
  std::string last_join_error_;
  bool told_to_be_member_ = false;
  bool compared_clusters_;
  bool asked_as_member_ = false;
  std::string of_other_cluster_;  // why --join is ignored
  const std::string instance_;  // distinguishes this process from one on a copy of its data folder
  bool looked_elsewhere_ = false;
};

}  // namespace kvorum::server
