// SocketWatch: calls back on its loop's thread while a socket that a library owns can be read or
// written. Destroy it before the socket is closed. The callback may destroy it.
#pragma once

#include <functional>

#include "net/event_loop.h"

namespace kvorum::net {

class SocketWatch {
 public:
  struct Events {
    bool read = false;
    bool write = false;
  };

  SocketWatch(EventLoop& loop, int fd, Events wanted, std::function<void(Events)> callback);
  SocketWatch(const SocketWatch&) = delete;
  SocketWatch& operator=(const SocketWatch&) = delete;

  // False if the kernel has refused to watch another socket.
  bool is_active() const { return active_; }

 private:
  static void fired(int fd, short what, void* self);

  EventLoop& loop_;
  const std::function<void(Events)> callback_;
  EventPtr event_;
  bool active_ = false;
};

}  // namespace kvorum::net
