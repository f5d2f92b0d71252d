// TakeoverAnswers: a member's part in a takeover, on the thread "takeover-member". Its questions:
//
//   "standing"            a Standing
//   "promise" plan        OK, unless the node has recently promised to follow another one
//   "take-over" plan      OK, once the plan is on disk
#pragma once

#include <atomic>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "base/mailbox.h"
#include "base/stage_thread.h"
#include "node/folder/data_folder.h"
#include "node/recovery/takeover_plan.h"
#include "replica/raft_stage.h"

namespace kvorum::server {

// What a member of the former cluster is told if it is one of the new cluster too.
struct Invitation {
  std::string cluster;
  Lineage lineage;
  bool established = false;  // the cluster has committed an entry

  std::string text() const;
  static std::optional<Invitation> parse(std::string_view text);
};

// Whether this node knows of an entry that the cluster of `lineage` has committed.
bool is_established(const Lineage& lineage, const replica::NodeState& state);

class TakeoverAnswers final : private Stage {
 public:
  struct Context {
    const DataFolder& folder;
    const replica::NodeState& state;
    replica::RaftStage& raft;
    std::function<bool()> hears_leader;
    // The plan is on disk, or the invitation is accepted. Called once.
    std::function<void(std::optional<Invitation>)> restart;
  };

  explicit TakeoverAnswers(Context context);
  ~TakeoverAnswers() override { stop(); }

  void start() { thread_.start(); }
  void stop() { thread_.stop(); }

  static bool is_question(const std::vector<std::string>& words);
  // Any thread.
  void post(std::vector<std::string> words, replica::AdminDone answer);
  void post(Invitation invitation) { mailbox_.post(std::move(invitation)); }

 private:
  struct Question {
    std::vector<std::string> words;
    replica::AdminDone answer;
  };
  using Task = std::variant<Question, Invitation>;

  bool drain() override;
  void own_standing(std::function<void(const Standing&)> done) const;
  raft::EntryId own_last() const;
  Status answer(const std::vector<std::string>& words);
  std::string promise_text(raft::NodeId leader) const;
  std::optional<raft::NodeId> stored_promise() const;
  void recall_promise();
  void restart(std::optional<Invitation> invitation);

  const Context context_;
  const SystemClock clock_{};
  const Monotonic started_at_ = clock_.monotonic();
  StageThread thread_{"takeover-member"};
  Mailbox<Task> mailbox_{kUnboundedMailbox, thread_.waker()};  // one for each connection
  std::vector<Task> inbox_;
  std::atomic<bool> restarts_{false};
  raft::NodeId promised_to_;
  Monotonic promised_until_{0};
};

}  // namespace kvorum::server
