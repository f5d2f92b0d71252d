// Dialer: opens connections to a member's client port, logs in, and switches them to Consul's API.
// That blocks, so it has a thread. Its public functions and callbacks belong to the agent's loop.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/mailbox.h"
#include "base/stage_thread.h"
#include "client/remote.h"
#include "frontend/consul/request.h"
#include "net/event_loop.h"

namespace kvorum::cli::agent {

struct Dialed {
  std::shared_ptr<client::Transport> transport;
  std::string member;
  std::string peer;  // the numeric address at which the connection ends
  consul::Token login;
};

class Dialer final : private Stage {
 public:
  using Done = std::function<void(Result<Dialed>)>;

  // Before the loop runs.
  Dialer(net::EventLoop& loop, client::Remote remote, Done done);
  ~Dialer() override { thread_.stop(); }

  // One at a time. It tries each member once, in this order. They must be valid addresses.
  void dial(std::vector<std::string> members) { requests_.post(std::move(members)); }

 private:
  struct Results final : Stage {
    Results(net::EventLoop& loop, Done callback)
        : mailbox(kUnboundedMailbox, loop.waker()), done(std::move(callback)) {}
    bool drain() override;

    Mailbox<Result<Dialed>> mailbox;
    const Done done;
  };

  bool drain() override;
  Result<Dialed> connect(const std::vector<std::string>& members);

  client::Remote remote_;
  Results results_;
  StageThread thread_{"dialer"};
  Mailbox<std::vector<std::string>> requests_{kUnboundedMailbox, thread_.waker()};
};

}  // namespace kvorum::cli::agent
