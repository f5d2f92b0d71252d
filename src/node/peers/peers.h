// Peers: this node's part in the cluster's network. It owns the links to other members, sends and
// receives snapshots, and answers questions at the peer port. It carries messages between the raft
// stage and the network, and decides nothing about consensus.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/feature_level.h"
#include "base/published.h"
#include "config/config.h"
#include "node/certificates.h"
#include "node/folder/data_folder.h"
#include "node/peers/joiner.h"
#include "node/peers/large_messages.h"
#include "node/peers/second_cluster.h"
#include "node/peers/snapshot_turns.h"
#include "node/recovery/takeover.h"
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
  // `end` is called with a message for the operator if this node must stop and would do so again at
  // every start: once, on any thread.
  static Result<std::unique_ptr<Peers>> open(const Config& config, const DataFolder& folder,
                                             const replica::NodeState& state,
                                             const Certificates& certificates,
                                             std::function<void(std::string)> end);
  ~Peers() override;

  // This node as the other members see it.
  const raft::Member& self() const { return self_; }
  // Any thread. See SecondClusterGuard.
  bool listens_for_members() const { return guard_.listens_for_members(); }

  void attach(replica::RaftStage& raft, replica::Snapshotter& snapshotter);
  // Call this if an option has changed that decides who may connect. One thread at a time.
  void set_access(peer::Access access);
  // Sets what PeerGateway's functions of the same names do, on any thread. Call this before
  // start().
  void on_divergence(std::function<void(std::string)> diverged, std::function<void()> rebuilt) {
    on_diverged_ = std::move(diverged);
    on_rebuilt_ = std::move(rebuilt);
  }
  // `restart` is called once, on any thread, if this node takes over, or, with an invitation,
  // follows one that has. Call this before attach().
  void on_takeover(std::function<void(std::optional<Invitation>)> restart) {
    on_takeover_ = std::move(restart);
  }
  // Sets who gets the notes of server::Surveys, on the network's thread. Call this before start().
  using SurveyNote = std::function<void(raft::NodeId from, std::vector<std::string> note)>;
  void on_survey_note(SurveyNote heard) { on_survey_note_ = std::move(heard); }
  // The same for published messages.
  using MessageHeard = std::function<void(raft::NodeId from, peer::PublishedMessage message)>;
  void on_published(MessageHeard heard) { on_published_ = std::move(heard); }
  void start();
  // No more messages arrive after it returns. Call this before the raft stage ends.
  void stop();
  // Call this regularly. See Joiner.
  void post_look() { joiner_->post_look(); }

  std::shared_ptr<const std::vector<raft::Member>> members() const override {
    return members_.load();
  }
  bool reaches(raft::NodeId member) const override;
  std::vector<raft::NodeId> reached_members(Audience audience) const override;
  void set_users_required(bool required) override;
  void note_users_known() override { users_known_.store(true); }
  void send_later(raft::NodeId to, peer::Message message) override {
    network_->post_send_later(to, std::move(message));
  }
  void broadcast(peer::Message message) override { network_->post_send_all(std::move(message)); }
  void post_add(std::string address, replica::AdminDone done) override {
    joiner_->post_add(std::move(address), std::move(done));
  }
  void post_takeover(bool confirmed, TakeoverDone done) override {
    takeover_->post(confirmed, std::move(done));
  }

  void send(raft::NodeId to, peer::Message message) override;
  void level_is(FeatureLevel level) override { asker_.level_is(level); }
  void members_changed(const std::vector<raft::Member>& members) override;
  void send_snapshot(const raft::Member& member, raft::Index at_least) override;
  void removed() override { leave("this node was removed from the cluster"); }
  void diverged(std::string how) override { on_diverged_(std::move(how)); }
  void rebuilt() override { on_rebuilt_(); }

 private:
  using Members = std::vector<raft::Member>;

  Peers(const Config& config, const DataFolder& folder, const replica::NodeState& state,
        const Certificates& certificates, std::function<void(std::string)> end);

  void peer_message(raft::NodeId from, peer::Message message) override;
  void peer_sends_much() override { raft_->post(replica::RaftStage::Receiving{}); }
  void peer_linked(raft::NodeId peer) override;
  void peer_unlinked(raft::NodeId peer) override;
  void peer_refused_us(raft::NodeId, std::string why) override;
  void dialled_by_other_cluster(const peer::Greeting& greeting) override;
  void snapshot_stream(raft::NodeId from, net::Socket socket, std::string already_read) override;
  void outsider_request(std::vector<std::string> words,
                        std::function<void(bool ok, std::string text)> answer) override;
  std::string refusal_of(raft::NodeId from) override;
  std::optional<std::string> farewell_to(const peer::Greeting& greeting,
                                         std::optional<std::string> usual) override;
  void peer_note(peer::NoteSeverity severity, std::string text) override;

  // Runs on the receiver's thread, and blocks until the snapshot is installed.
  Status install(replica::Snapshot snapshot);
  void end_snapshot();

  std::string identification() const;
  void explain_closed_port() const;
  bool trusts_strangers() const;
  // Whether the peer port would let a stranger do what the client port does not.
  bool bypasses_users() const { return users_required_.load() && trusts_strangers(); }
  void leave(const std::string& why);
  void end(std::string message);

  const DataFolder& folder_;
  const std::vector<std::string> listed_;
  const std::string instance_;  // distinguishes this process from one on a copy of its data folder
  const replica::NodeState& state_;
  const Certificates& certificates_;
  const std::function<void(std::string)> on_end_;
  std::function<void(std::string)> on_diverged_;
  std::function<void()> on_rebuilt_;
  std::function<void(std::optional<Invitation>)> on_takeover_;
  SurveyNote on_survey_note_;
  MessageHeard on_published_;
  raft::Member self_;
  Asker asker_;
  SecondClusterGuard guard_;
  Published<Members> members_;
  std::unique_ptr<peer::Network> network_;
  std::unique_ptr<Addresses> addresses_;
  std::unique_ptr<peer::SnapshotSender> sender_;
  std::unique_ptr<peer::SnapshotReceiver> receiver_;
  std::unique_ptr<Joiner> joiner_;
  std::unique_ptr<TakeoverAnswers> takeover_answers_;
  std::unique_ptr<Takeover> takeover_;
  std::unique_ptr<LargeMessages> large_messages_;
  replica::RaftStage* raft_ = nullptr;
  replica::Snapshotter* snapshotter_ = nullptr;
  std::atomic<bool> users_required_{false};
  std::atomic<bool> users_known_{false};
  std::atomic<bool> ended_{false};
  const SystemClock clock_{};
  SnapshotTurns snapshot_turns_{clock_, state_};
  std::atomic<raft::NodeId> snapshot_receiver_{raft::kNoNode};
};

}  // namespace kvorum::server
