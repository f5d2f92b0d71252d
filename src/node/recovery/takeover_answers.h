// TakeoverAnswers: a member's part in a takeover, on the thread "takeover-member". Its questions:
//
//   "standing"            a Standing
//   "promise" plan        OK, unless the node has recently promised to follow another one
//   "take-over" plan      OK, once the plan is on disk
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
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

  std::string text() const;
  static std::optional<Invitation> parse(std::string_view text);
};

class TakeoverAnswers final : private Stage {
 public:
  struct Context {
    const DataFolder& folder;
    const replica::NodeState& state;
    replica::RaftStage& raft;
    std::function<bool()> hears_leader;
    std::function<void()> restart;  // the plan is on disk
  };

  explicit TakeoverAnswers(Context context);
  ~TakeoverAnswers() override { stop(); }

  void start() { thread_.start(); }
  void stop() { thread_.stop(); }

  static bool is_question(const std::vector<std::string>& words);
  // Any thread.
  void post(std::vector<std::string> words, replica::AdminDone answer);

 private:
  struct Question {
    std::vector<std::string> words;
    replica::AdminDone answer;
  };

  bool drain() override;
  void own_standing(std::function<void(const Standing&)> done) const;
  Status answer(const std::vector<std::string>& words);

  const Context context_;
  const SystemClock clock_{};
  StageThread thread_{"takeover-member"};
  Mailbox<Question> mailbox_{kUnboundedMailbox, thread_.waker()};  // one for each connection
  std::vector<Question> inbox_;
  raft::NodeId promised_to_;
  Monotonic promised_until_{0};
};

}  // namespace kvorum::server
