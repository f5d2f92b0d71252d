#include "peer/snapshot_socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <utility>

namespace kvorum::peer {

namespace {

constexpr size_t kReceiveBytes = size_t{256} << 10;
// A machine that is gone must be noticed, whether data is on its way to it or not. This takes
// longer than on a link, because the receiver's disk may be slow.
constexpr int kSilenceMs = 15'000;
constexpr int kSnapshotKeepaliveSeconds = 5;
constexpr int kSnapshotKeepaliveProbes = 3;

// Has no effect on sockets other than TCP.
void set_option(int fd, int level, int option, int value) {
  (void)setsockopt(fd, level, option, &value, sizeof(value));
}

}  // namespace

SnapshotSocket::SnapshotSocket(net::Socket socket, std::string already_read, FrameLimits limits)
    : socket_(std::move(socket)), input_(std::move(already_read)), reader_(limits) {
  set_option(fd(), IPPROTO_TCP, TCP_NODELAY, 1);
  set_option(fd(), IPPROTO_TCP, TCP_USER_TIMEOUT, kSilenceMs);
  set_option(fd(), SOL_SOCKET, SO_KEEPALIVE, 1);
  set_option(fd(), IPPROTO_TCP, TCP_KEEPIDLE, kSnapshotKeepaliveSeconds);
  set_option(fd(), IPPROTO_TCP, TCP_KEEPINTVL, kSnapshotKeepaliveSeconds);
  set_option(fd(), IPPROTO_TCP, TCP_KEEPCNT, kSnapshotKeepaliveProbes);
}

Result<bool> SnapshotSocket::receive() {
  const size_t before = input_.size();
  input_.resize(before + kReceiveBytes);
  const net::Socket::Moved got = socket_.receive({input_.data() + before, kReceiveBytes});
  input_.resize(before + got.bytes);
  if (got.ended) return fail("the connection was closed");
  if (got.error != 0) return fail("the connection broke: {}", socket_.error_text(got.error));
  return got.bytes > 0;
}

Result<std::optional<Frame>> SnapshotSocket::next() {
  auto frame = reader_.next(input_);
  if (frame && *frame) input_.erase(0, reader_.frame_bytes());
  return frame;
}

Status SnapshotSocket::send() {
  while (unsent()) {
    const net::Socket::Moved sent = socket_.send(std::string_view(out_).substr(sent_));
    sent_ += sent.bytes;
    if (sent.error != 0) return fail("the connection broke: {}", socket_.error_text(sent.error));
    if (!sent.more) return ok();
  }
  out_.clear();
  sent_ = 0;
  return ok();
}

void SnapshotSocket::finish() {
  socket_.finish();
}

}  // namespace kvorum::peer
