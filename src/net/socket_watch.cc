#include "net/socket_watch.h"

#include <event2/event.h>

#include <utility>

namespace kvorum::net {

SocketWatch::SocketWatch(EventLoop& loop, int fd, Events wanted,
                         std::function<void(Events)> callback)
    : loop_(loop), callback_(std::move(callback)) {
  const int flags = EV_PERSIST | (wanted.read ? EV_READ : 0) | (wanted.write ? EV_WRITE : 0);
  event_.reset(event_new(loop.base(), fd, static_cast<short>(flags), fired, this));
  active_ = event_ != nullptr && event_add(event_.get(), nullptr) == 0;
}

void SocketWatch::fired(int, short what, void* self) {
  auto* watch = static_cast<SocketWatch*>(self);
  watch->loop_.enter_callback();
  std::function<void(Events)>(watch->callback_)({(what & EV_READ) != 0, (what & EV_WRITE) != 0});
}

}  // namespace kvorum::net
