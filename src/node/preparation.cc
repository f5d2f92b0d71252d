#include "node/preparation.h"

#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include "server/client/loop_group.h"
#include "server/session/port_policy.h"

namespace kvorum::server {

Preparation::Preparation(LoopGroup& loops, Work work)
    : loops_(loops), thread_([this, work = std::move(work)] {
        pthread_setname_np(pthread_self(), "preparation");
        outcome_ = work(*this);
        done_.store(true);
      }) {}

Result<net::Fd> Preparation::connect() {
  static constexpr PortPolicy kPreparingPort{
      .login = PortPolicy::Login::kNone, .prepares = true, .output_limit = OutputBufferLimit{}};
  if (cancelled_.load()) return fail("the node is stopping");
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends) != 0) {
    return fail("can't make a socket: {}", net::errno_text(errno));
  }
  loops_.clients().fetch_add(1);
  loops_.accept_relayed(net::Fd(ends[1]), {"start:0", "start:0", true}, kPreparingPort);
  return net::Fd(ends[0]);
}

bool Preparation::report(uint64_t percent) {
  percent_.store(percent);
  return !cancelled_.load();
}

}  // namespace kvorum::server
