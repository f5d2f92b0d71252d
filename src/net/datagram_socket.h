// DatagramSocket: a UDP socket on one loop that receives and sends in batches. A reply leaves from
// the address at which its request arrived. Datagrams that the kernel refuses are dropped.
#pragma once

#include <netinet/in.h>

#include <array>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "net/address.h"
#include "net/event_loop.h"
#include "net/fd.h"

namespace kvorum::net {

struct ReturnPath {
  SocketAddress peer;
  // The control message that contains the local address.
  alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(in6_pktinfo))> control{};
  size_t control_bytes = 0;
};

struct Datagram {
  std::string_view bytes;
  ReturnPath path;
};

Result<Fd> bound_datagram_socket(const Address& address);

class DatagramSocket {
 public:
  // The datagrams are valid during the call. Replies are flushed after it.
  using OnBatch = std::function<void(DatagramSocket&, std::span<const Datagram>)>;

  DatagramSocket(EventLoop& loop, Fd fd, OnBatch on_batch);
  DatagramSocket(const DatagramSocket&) = delete;
  DatagramSocket& operator=(const DatagramSocket&) = delete;

  void reply(const ReturnPath& path, std::string_view bytes);
  void flush();
  // Sends immediately. Returns false if this socket cannot reach `peer`.
  bool send_to(const SocketAddress& peer, std::string_view bytes);
  // How many datagrams the kernel has dropped, usually because the queue was full. Wraps around.
  uint32_t dropped() const;

 private:
  static constexpr unsigned kBatch = 64;
  static constexpr size_t kReceivedBytesMax = 1500;  // the rest is cut off

  struct Reply {
    std::string bytes;
    ReturnPath path;
  };

  static void readable(int fd, short what, void* self);
  void prepare_slot(size_t slot);
  void receive();

  EventLoop& loop_;
  Fd fd_;
  const OnBatch on_batch_;
  EventPtr event_;
  std::array<std::array<char, kReceivedBytesMax>, kBatch> buffers_{};
  std::array<iovec, kBatch> pieces_{};
  std::array<mmsghdr, kBatch> headers_{};
  std::array<Datagram, kBatch> received_;
  std::array<Reply, kBatch> replies_;
  unsigned reply_count_ = 0;
};

}  // namespace kvorum::net
