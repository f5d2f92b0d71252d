// LoopGroup: the client loops of a node, for stages and commands that concern all of them.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/mailbox.h"
#include "base/waker.h"
#include "net/fd.h"
#include "peer/messages.h"
#include "replica/stage_messages.h"
#include "server/client/client_loop.h"
#include "server/client/messages/message_loops.h"

namespace kvorum::server {

class MessageExchange;

class LoopGroup final : public replica::ClientGateway, public MessageLoops {
 public:
  LoopGroup();
  ~LoopGroup() override;

  // Loops are added after construction, because the stages that they post to need the LoopGroup
  // first.
  void add(std::unique_ptr<ClientLoop> loop);
  void start();
  // A planned stop: call this regularly, on one thread, until it returns true, and then stop().
  // True once the commands that had begun are answered (WindDown) and the other members have their
  // messages, or that has taken too long.
  bool wind_down(Monotonic now, std::chrono::milliseconds timeout);
  void stop();

  size_t size() const override { return loops_.size(); }
  ClientLoop& loop(size_t number) { return *loops_[number]; }

  // The loop of the connection with this CLIENT ID, if there is such a connection.
  ClientLoop& loop_of(uint64_t session_id) { return *loops_[session_id % loops_.size()]; }

  uint64_t next_session_id() { return next_session_id_.fetch_add(1, std::memory_order_relaxed); }
  // Continues at a random id, so that a CLIENT ID names one connection in the whole cluster. Only
  // the first call has an effect.
  void use_cluster_ids(uint64_t random);
  // Passes a new connection to the next loop. Any thread. Connections are numbered (CLIENT ID) in
  // the order of these calls.
  void accept(net::Socket socket, const PortPolicy& port);
  // The same for a socket that carries the commands of an HTTP client, or of the DNS port.
  void accept_relayed(net::Fd socket, const net::Endpoints& client, const PortPolicy& port);

  // The number of connections that were accepted and are not closed. The code that accepts a
  // connection increments it.
  std::atomic<uint64_t>& clients() { return clients_; }
  // The number of connections rejected because there were too many clients.
  std::atomic<uint64_t>& turned_away() { return turned_away_; }

  // Runs `task` on every loop's thread. All loops run the tasks of several callers in the same
  // order.
  void post_all(ClientLoop::Task task) { everywhere_.post(std::move(task)); }

  void post_to_subscribers(std::function<void(Subscribers&)> task, bool after_input) override;
  void post_in_order(uint32_t loop, std::function<void()> task) override;
  void post_to(uint32_t loop, std::function<void()> task) override;

  MessageExchange& messages() { return *messages_; }
  // For the network's thread.
  void published_by(raft::NodeId from, peer::PublishedMessage message);
  // Sends a message to the subscribers with PortPolicy::hears_announcements. Any thread.
  void announce(std::string channel, std::string message);

  // Runs `ask` on every loop, then passes the answers, in the order of the loops, to `finish` on
  // the loop that asked. With a single loop, all of this happens before the call returns.
  template <class Answer>
  void gather(ClientLoop& asker, std::function<Answer(ClientLoop&)> ask,
              std::function<void(std::vector<Answer>)> finish);

  void batch_done(uint32_t loop, replica::BatchOutcome outcome) override;
  void batch_executed(uint32_t loop, uint64_t batch,
                      const std::vector<command::ReachedRevision>& reached) override;
  void events(std::shared_ptr<const replica::LiveEvents> events) override;
  void read_granted(uint32_t loop, uint64_t context, bool granted, raft::Index index) override;
  void applied_moved(raft::Index index) override;
  void events_skipped() override;
  void published(std::string channel, std::string message, bool shard) override;
  void slow(replica::SlowNote note) override;

 private:
  // The first thread that posts also distributes the tasks that others post meanwhile, one after
  // the other. So all loops get them in the same order.
  class Everywhere final : public Stage {
   public:
    explicit Everywhere(const std::vector<std::unique_ptr<ClientLoop>>& loops);
    void post(ClientLoop::Task task) { mailbox_.post(std::move(task)); }
    bool drain() override;

   private:
    const std::vector<std::unique_ptr<ClientLoop>>& loops_;
    InlineWaker waker_;
    Mailbox<ClientLoop::Task> mailbox_;
    std::vector<ClientLoop::Task> inbox_;
  };

  bool messages_are_out();

  std::unique_ptr<MessageExchange> messages_;
  std::vector<std::unique_ptr<ClientLoop>> loops_;
  Everywhere everywhere_{loops_};
  std::optional<Monotonic> wind_down_until_;
  bool flushes_messages_ = false;
  std::atomic<bool> messages_flushed_{false};
  std::atomic<uint64_t> clients_{0};
  std::atomic<uint64_t> turned_away_{0};
  std::atomic<uint64_t> next_session_id_{1};
  std::atomic<size_t> notes_queued_{0};
};

template <class Answer>
void LoopGroup::gather(ClientLoop& asker, std::function<Answer(ClientLoop&)> ask,
                       std::function<void(std::vector<Answer>)> finish) {
  if (loops_.size() == 1) {
    std::vector<Answer> answers;
    answers.push_back(ask(asker));
    return finish(std::move(answers));
  }
  struct Gathering {
    std::vector<Answer> answers;
    std::atomic<size_t> missing;
  };
  auto gathering = std::make_shared<Gathering>();
  gathering->answers.resize(loops_.size());
  gathering->missing = loops_.size();
  post_all([gathering, ask, finish, &asker](ClientLoop& loop) {
    gathering->answers[loop.number()] = ask(loop);
    if (gathering->missing.fetch_sub(1) > 1) return;
    asker.post_task([gathering, finish](ClientLoop&) { finish(std::move(gathering->answers)); });
  });
}

}  // namespace kvorum::server
