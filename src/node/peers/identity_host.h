// IdentityHost: runs identity::Core in a node that has its identity. The thread "identity" passes
// it requests with fresh facts, and carries out its actions. Files are saved on "identity-files",
// and each question has a thread of its own. Any thread may call the public functions.
#pragma once

#include <deque>
#include <functional>
#include <future>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/mailbox.h"
#include "base/stage_thread.h"
#include "identity/core.h"
#include "node/peers/asker.h"
#include "replica/raft_stage.h"
#include "server/peer_services.h"

namespace kvorum::server {

// At most one of these is called, once, on any thread.
struct Endings {
  // The node must stop, and would do so again at every start. The message is for the operator.
  std::function<void(const std::string&)> stop;
  std::function<void(std::optional<identity::Identity>)> restart;  // see identity::Restart
};

class IdentityHost {
 public:
  struct Parts {
    const replica::NodeState& state;
    const Asker& asker;
    peer::Network& network;
    std::function<identity::Trust()> trust;
    std::function<bool()> receives_snapshot;
    Endings endings;
  };
  using Input = std::function<void(identity::Core&)>;

  IdentityHost(identity::Options options, identity::Stored stored, Parts parts);
  ~IdentityHost() { stop(); }

  // Returns false if the node must stop instead.
  bool start(replica::RaftStage& raft);
  // Waits for the questions that are under way.
  void stop();

  // The network also checks whether its diallers are still members.
  void members_changed(const std::vector<raft::Member>& members);
  // Runs `input` now, with the facts of the last one.
  void tell(const Input& input);
  template <class Read>
  auto read(Read read) const {
    const std::lock_guard lock(mutex_);
    return read(core_);
  }
  // These run later, with fresh facts.
  void post(Input input);
  // Runs `work` on the thread that writes the files.
  void post_file_work(std::function<void()> work) { files_.work.post(std::move(work)); }
  void post_question(identity::Words words, replica::AdminDone answer);
  void post_add(std::string address, replica::AdminDone done);
  void post_takeover(identity::TakeoverRequest request, TakeoverDone done);

 private:
  class Worker final : public Stage {
   public:
    explicit Worker(std::string name) : thread(std::move(name)) { thread.host(*this); }
    bool drain() override;

    StageThread thread;
    Mailbox<std::function<void()>> work{kUnboundedMailbox, thread.waker()};
  };

  void observe(const raft::CoreStatus& status, const Input& input);
  identity::Facts facts_with(const raft::CoreStatus& status) const;
  void post_outcome(identity::Ticket ticket, identity::Answer outcome);
  void begin_questions();
  void ask_and_wait(const identity::Ask& ask);

  void carry_out(identity::Ask& ask);
  void carry_out(identity::Change& change);
  void carry_out(identity::Save& save);
  void carry_out(identity::Reply& reply);
  void carry_out(identity::Report& report);
  static void carry_out(identity::Begin& begin);
  void carry_out(identity::Restart& restart) const;
  void carry_out(identity::Stop& stop) const { parts_.endings.stop(stop.why); }

  const Parts parts_;
  const std::string folder_;
  const SystemClock clock_{};
  replica::RaftStage* raft_ = nullptr;

  mutable std::mutex mutex_;
  identity::Core core_;
  std::vector<raft::Member> links_;  // those that the network has been told

  // A few tasks for each client and each connection that waits.
  Worker tasks_{"identity"};
  Worker files_{"identity-files"};
  // Only the thread uses the rest.
  identity::Ticket last_ticket_ = 0;
  std::map<identity::Ticket, replica::AdminDone> replies_;
  std::map<identity::Ticket, TakeoverDone> reports_;
  std::deque<identity::Ask> questions_due_;
  std::map<identity::Ticket, std::future<void>> questions_;
};

}  // namespace kvorum::server
