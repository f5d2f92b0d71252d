// Listener: accepts connections on one TCP address or unix socket, on its loop's thread, and passes
// each socket to a callback. It must not outlive the loop or be destroyed by its own callbacks.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "net/address.h"
#include "net/event_loop.h"
#include "net/fd.h"
#include "net/timer.h"

namespace kvorum::net {

struct ListenOptions {
  int backlog = 511;
  // Permissions of a unix socket; 0 applies the umask.
  mode_t unix_mode = 0;
  // How long to pause after running out of descriptors or memory.
  std::chrono::milliseconds accept_backoff{100};
  // So that the open connections get their turn.
  int accepts_per_turn = 128;
  // The kernel holds a TCP connection back until it has input, for about a second at most.
  bool waits_for_input = false;
};

class Listener {
 public:
  // The socket is non-blocking and close-on-exec.
  using OnAccept = std::function<void(Fd)>;
  using OnError = std::function<void(const std::string&)>;

  // If a host name has several addresses, the first that can be bound is used. Resolving it blocks.
  static Result<std::unique_ptr<Listener>> open(EventLoop& loop, const Address& address,
                                                OnAccept on_accept, OnError on_error,
                                                const ListenOptions& options = {});
  // Removes the unix socket from the file system, unless another one has replaced it.
  ~Listener();
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  // The actual port, even if 0 was requested; 0 for a unix socket.
  uint16_t port() const { return local_port(fd_.get()); }
  // The actual address: `ip:port`, `[v6]:port`, or the path.
  std::string text() const;

 private:
  Listener(EventLoop& loop, Fd fd, std::string path, OnAccept on_accept, OnError on_error,
           const ListenOptions& options);

  static void acceptable(int fd, short what, void* self);
  // False if no more connections should be accepted in this turn.
  bool accept_one();
  void back_off(int error);
  void accept_again();

  EventLoop& loop_;
  Fd fd_;
  const std::string path_;
  // Identify the socket file that this listener created.
  dev_t device_ = 0;
  ino_t inode_ = 0;
  const OnAccept on_accept_;
  const OnError on_error_;
  const std::chrono::milliseconds backoff_;
  const int accepts_per_turn_;
  EventPtr event_;
  Timer timer_;
};

}  // namespace kvorum::net
