// Takeover: RAFT TAKEOVER, on the thread "takeover". The node that gets the command asks all
// members for their standing, and has the most advanced one restart as the leader of a new cluster
// (finish_takeover). That invites the members that have answered when they dial it, and stops all
// others. src/node/README.md has the reasons.
#pragma once

#include <atomic>
#include <string>
#include <utility>
#include <vector>

#include "base/mailbox.h"
#include "base/stage_thread.h"
#include "node/peers/addresses.h"
#include "node/peers/questions.h"
#include "node/recovery/takeover_answers.h"
#include "server/peer_services.h"

namespace kvorum::server {

class Takeover final : private Stage {
 public:
  struct Context {
    const DataFolder& folder;
    std::string site;
    const Asker& asker;
    Addresses& addresses;
    TakeoverAnswers& own_answers;  // must run until this has stopped
  };

  explicit Takeover(Context context);
  ~Takeover() override { stop(); }

  void start() { thread_.start(); }
  void stop();

  // Any thread. Without `confirmed`, nothing is changed.
  void post(bool confirmed, TakeoverDone done) { mailbox_.post({confirmed, std::move(done)}); }

 private:
  struct Command {
    bool confirmed = false;
    TakeoverDone done;
  };

  bool drain() override;
  Result<std::string> ask(raft::NodeId member, const std::vector<std::string>& words);
  std::vector<Standing> survey();
  Result<TakeoverReport> carry_out(bool confirmed);

  const Context context_;
  std::atomic<bool> stopping_{false};
  StageThread thread_{"takeover"};
  Mailbox<Command> mailbox_{kUnboundedMailbox, thread_.waker()};  // one for each client
  std::vector<Command> inbox_;
  std::vector<raft::Member> surveyed_;  // with the addresses at which they were asked
};

}  // namespace kvorum::server
