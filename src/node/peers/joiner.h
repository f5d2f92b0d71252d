// Joiner: the work on membership that has to wait for other nodes, on the thread "joiner". It
// searches for members that are missing, makes this node join, tells the cluster when this node's
// addresses or site have changed, and carries out RAFT ADD.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/mailbox.h"
#include "base/stage_thread.h"
#include "node/peers/addresses.h"
#include "node/peers/questions.h"
#include "replica/node_state.h"
#include "replica/raft_stage.h"

namespace kvorum::server {

class Joiner final : private Stage {
 public:
  using Members = std::vector<raft::Member>;
  struct Context {
    raft::Member self;
    std::string cluster;
    std::vector<std::string> listed;  // raft.join
    std::string instance;             // this process's answer to "instance"
    const Asker& asker;
    Addresses& addresses;
    const replica::NodeState& state;
    replica::RaftStage& raft;
    std::function<std::shared_ptr<const Members>()> members;  // of the newest configuration
    std::function<void(std::string why)> leave;               // this node is not a member any more
  };

  explicit Joiner(Context context);
  ~Joiner() override { stop(); }

  void start() { thread_.start(); }
  // Waits for at most one question.
  void stop();

  // Any thread.
  void post_look() { mailbox_.post(Look{}); }
  void post_add(std::string address, replica::AdminDone done) {
    mailbox_.post(Add{std::move(address), std::move(done)});
  }
  // A link is new, so a request may have been lost.
  void linked();

 private:
  struct Look {};
  struct Add {
    std::string address;
    replica::AdminDone done;
  };
  using Task = std::variant<Look, Add>;

  bool drain() override;
  void add(Add& request);
  void look();
  void search(bool joins);
  void other_cluster_at(const std::string& address, const std::string& cluster);
  bool ask_to_be_added(const std::string& address);
  void trouble_at(const std::string& address, const std::string& why);
  bool runs_elsewhere(const raft::Member& self) const;
  bool own_address_is_taken();
  void announce(replica::AdminRequest request, const std::string& place);
  void announce_addresses();
  void leave(std::string why);

  const Context context_;
  std::atomic<bool> stopping_{false};
  StageThread thread_{"joiner"};
  Mailbox<Task> mailbox_{1 << 10, thread_.waker()};
  std::vector<Task> inbox_;
  std::atomic<bool> change_under_way_{false};
  std::set<std::string> warnings_;  // not to be repeated
  // A node that was once told that it is a member never asks again. If it is no longer one, it was
  // removed.
  bool told_to_be_member_ = false;
  bool looked_elsewhere_ = false;
};

}  // namespace kvorum::server
