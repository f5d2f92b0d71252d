// SnapshotSocket: a connection that transfers a snapshot, used by the thread at either end. Splits
// the input into frames and buffers unsent output. Never blocks; its owner polls.
#pragma once

#include <poll.h>

#include <optional>
#include <string>

#include "base/result.h"
#include "net/socket.h"
#include "peer/frame_reader.h"

namespace kvorum::peer {

class SnapshotSocket {
 public:
  // `already_read` precedes the unread input of the socket.
  SnapshotSocket(net::Socket socket, std::string already_read, FrameLimits limits);

  int fd() const { return socket_.fd(); }
  short events() const { return socket_.events(unsent()); }

  // Reads available input, up to a limit. True if there was some. The error says how the connection
  // ended.
  Result<bool> receive();
  // The next complete frame of the received input. After an error the stream can't be continued.
  Result<std::optional<Frame>> next();
  void set_limits(FrameLimits limits) { reader_.set_limits(limits); }
  // Discards the received input. next() must not be called afterwards.
  void discard() { input_.clear(); }

  // Append output here, then call send().
  std::string& out() { return out_; }
  bool unsent() const { return sent_ < out_.size() || socket_.unsent_bytes() > 0; }
  // Sends as much as the kernel accepts.
  Status send();
  // Ends the output after what was sent.
  void finish();

 private:
  net::Socket socket_;
  std::string input_;
  FrameReader reader_;
  std::string out_;
  size_t sent_ = 0;
};

}  // namespace kvorum::peer
