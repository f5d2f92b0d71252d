// LocalPeer: the other end of a connection within this process, which needs no socket. It passes
// its bytes to Connection::feed(). The loop's thread calls it, and it must not use any connection
// during these calls.
#pragma once

#include <string_view>

namespace kvorum::net {

class LocalPeer {
 public:
  virtual ~LocalPeer() = default;
  // After false, the output waits for the next Connection::feed().
  virtual bool has_room() = 0;
  virtual void receive(std::string_view bytes) = 0;
  // The connection must not be used any more.
  virtual void disconnected() = 0;
};

}  // namespace kvorum::net
