// Loops: how a part of a client loop reaches its counterparts on the node's other loops, without
// knowing the rest of them. Any thread may use it once all loops exist. LoopGroup implements it.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/mailbox.h"
#include "base/waker.h"
#include "replica/stage_messages.h"
#include "server/client/loop_services.h"
#include "server/session/loop_context.h"

namespace kvorum::server {

class LoopChannel;
class MessageExchange;

class Loops : public replica::ClientGateway, private Stage {
 public:
  Loops() { waker_.attach(*this); }

  // Each loop calls this while it is made.
  void enrol(LoopServices& loop) { enrolled_.push_back(&loop); }

  size_t size() const { return enrolled_.size(); }
  // The loop of the connection with this CLIENT ID, if there is such a connection.
  uint32_t number_of(uint64_t session_id) const {
    return static_cast<uint32_t>(session_id % size());
  }
  virtual LoopChannel& channel() = 0;
  virtual MessageExchange& messages() = 0;

  // The number of connections that were accepted and are not closed. The code that accepts a
  // connection increments it.
  std::atomic<uint64_t>& clients() { return clients_; }
  // The number of connections rejected because there were too many clients.
  std::atomic<uint64_t>& turned_away() { return turned_away_; }

  // Runs `task` on the thread of one loop.
  template <class Part>
  void post_to(uint32_t loop, std::function<void(Part&)> task) {
    part<LoopContext>(loop).mailbox.post_call(
        [&own = part<Part>(loop), run = std::move(task)] { run(own); });
  }
  // Runs it on every loop. All loops run the tasks of several callers in the same order.
  template <class Part>
  void post_to_each(std::function<void(Part&)> task) {
    for_all_.post([this, run = std::move(task)](uint32_t loop) { post_to<Part>(loop, run); });
  }
  // Runs `ask` on every loop, then passes the answers, in the order of the loops, to `finish` on
  // the loop `asker`. With a single loop, all of this happens before the call returns.
  template <class Part, class Answer>
  void collect(uint32_t asker, std::function<Answer(Part&)> ask,
               std::function<void(std::vector<Answer>)> finish);

 private:
  using Distribute = std::function<void(uint32_t loop)>;

  template <class Part>
  Part& part(uint32_t loop) const {
    return enrolled_[loop]->part<Part>();
  }
  // The first thread that posts also distributes the tasks that others post meanwhile.
  bool drain() override {
    if (!for_all_.drain(inbox_)) return false;
    for (const Distribute& distribute : inbox_) {
      for (uint32_t loop = 0; loop < size(); ++loop) distribute(loop);
    }
    inbox_.clear();
    return true;
  }

  std::vector<LoopServices*> enrolled_;
  std::atomic<uint64_t> clients_{0};
  std::atomic<uint64_t> turned_away_{0};
  InlineWaker waker_;
  // It needs no limit, because every task belongs to a client that waits for a reply.
  Mailbox<Distribute> for_all_{kUnboundedMailbox, waker_};
  std::vector<Distribute> inbox_;
};

template <class Part, class Answer>
void Loops::collect(uint32_t asker, std::function<Answer(Part&)> ask,
                    std::function<void(std::vector<Answer>)> finish) {
  struct Collection {
    std::vector<Answer> answers;
    std::atomic<size_t> missing;
  };
  const auto all = std::make_shared<Collection>();
  all->answers.resize(size());
  if (size() == 1) {
    all->answers[0] = ask(part<Part>(0));
    return finish(std::move(all->answers));
  }
  all->missing = size();
  for_all_.post([this, all, asker, ask, finish](uint32_t loop) {
    post_to<Part>(loop, [this, all, asker, ask, finish, loop](Part& own) {
      all->answers[loop] = ask(own);
      if (all->missing.fetch_sub(1) > 1) return;
      part<LoopContext>(asker).mailbox.post_call(
          [all, finish] { finish(std::move(all->answers)); });
    });
  });
}

}  // namespace kvorum::server
