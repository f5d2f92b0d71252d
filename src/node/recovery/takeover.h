// Takeover: RAFT TAKEOVER, on the thread "takeover". The node that gets the command asks all
// members for their standing, and has the most advanced one restart as the leader of a new cluster
// (finish_takeover). That invites the members that have answered when they dial it, and stops all
// others. README.md has the reasons.
//
//   "standing"            a Standing
//   "promise" plan        OK, unless the node has recently promised to follow another one
//   "take-over" plan      OK, once the plan is on disk
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/mailbox.h"
#include "base/stage_thread.h"
#include "node/folder/data_folder.h"
#include "node/peers/addresses.h"
#include "node/peers/questions.h"
#include "node/recovery/takeover_plan.h"
#include "replica/raft_stage.h"
#include "server/peer_services.h"

namespace kvorum::server {

// What a member of the former cluster is told if it is one of the new cluster too.
struct Invitation {
  std::string cluster;
  Lineage lineage;

  std::string text() const;
  static std::optional<Invitation> parse(std::string_view text);
};

class Takeover final : private Stage {
 public:
  struct Context {
    const DataFolder& folder;
    std::string site;
    const Asker& asker;
    Addresses& addresses;
    const replica::NodeState& state;
    replica::RaftStage& raft;
    std::function<bool()> hears_leader;
    std::function<void()> restart;  // the plan is on disk
  };

  explicit Takeover(Context context);
  ~Takeover() override { stop(); }

  void start() { thread_.start(); }
  void stop();

  // Any thread. Without `confirmed`, nothing is changed.
  void post_command(bool confirmed, TakeoverDone done) {
    mailbox_.post(Command{confirmed, std::move(done)});
  }
  static bool is_question(const std::vector<std::string>& words);
  void post_question(std::vector<std::string> words, replica::AdminDone answer);

 private:
  struct Command {
    bool confirmed = false;
    TakeoverDone done;
  };
  struct Question {
    std::vector<std::string> words;
    replica::AdminDone answer;
  };
  using Task = std::variant<Command, Question>;

  bool drain() override;
  void own_standing(std::function<void(const Standing&)> done) const;
  std::vector<Standing> survey();
  Result<TakeoverReport> carry_out(bool confirmed);
  Status ask(raft::NodeId member, const std::vector<std::string>& words);
  Status answer(const std::vector<std::string>& words);

  const Context context_;
  const SystemClock clock_{};
  std::atomic<bool> stopping_{false};
  StageThread thread_{"takeover"};
  Mailbox<Task> mailbox_{1 << 16, thread_.waker()};
  std::vector<Task> inbox_;
  std::vector<raft::Member> surveyed_;  // with the addresses at which they were asked
  raft::NodeId promised_to_;
  Monotonic promised_until_{0};
};

}  // namespace kvorum::server
