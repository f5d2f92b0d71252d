#include "net/datagram_socket.h"

#include <event2/event.h>
#include <linux/sock_diag.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "base/check.h"

namespace kvorum::net {

namespace {

constexpr int kDatagramQueueBytes = 1 << 20;

mmsghdr datagram_header(ReturnPath& path, iovec& piece) {
  mmsghdr header{};
  header.msg_hdr.msg_name = &path.peer.storage;
  header.msg_hdr.msg_namelen = path.peer.size;
  header.msg_hdr.msg_iov = &piece;
  header.msg_hdr.msg_iovlen = 1;
  header.msg_hdr.msg_control = path.control.data();
  header.msg_hdr.msg_controllen = path.control_bytes;
  return header;
}

// The route back may use another interface than the request did.
void forget_interface(ReturnPath& path) {
  const size_t offset = path.peer.family() == AF_INET ? offsetof(in_pktinfo, ipi_ifindex)
                                                      : offsetof(in6_pktinfo, ipi6_ifindex);
  std::memset(path.control.data() + CMSG_LEN(0) + offset, 0, sizeof(int));
}

}  // namespace

Result<Fd> bound_datagram_socket(const Address& address) {
  const auto candidates = resolve(address, false);
  if (!candidates) return tl::unexpected(candidates.error());
  int error = 0;
  for (const SocketAddress& local : *candidates) {
    Fd fd(socket(local.family(), SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const auto set = [&fd](int level, int option, int value) {
      return setsockopt(fd.get(), level, option, &value, sizeof value) == 0;
    };
    const bool prepared = fd.valid() && set(SOL_SOCKET, SO_RCVBUF, kDatagramQueueBytes) &&
                          (local.family() == AF_INET ? set(IPPROTO_IP, IP_PKTINFO, 1)
                                                     : set(IPPROTO_IPV6, IPV6_V6ONLY, 1) &&
                                                           set(IPPROTO_IPV6, IPV6_RECVPKTINFO, 1));
    if (prepared && bind(fd.get(), local.get(), local.size) == 0) return fd;
    error = errno;
  }
  return fail("cannot listen on UDP {}: {}", address.text(), errno_text(error));
}

DatagramSocket::DatagramSocket(EventLoop& loop, Fd fd, OnBatch on_batch)
    : loop_(loop),
      fd_(std::move(fd)),
      on_batch_(std::move(on_batch)),
      event_(event_new(loop.base(), fd_.get(), EV_READ | EV_PERSIST, readable, this)) {
  CHECK(event_ != nullptr && event_add(event_.get(), nullptr) == 0);
  for (size_t slot = 0; slot < kBatch; ++slot) prepare_slot(slot);
}

void DatagramSocket::readable(int, short, void* self) {
  static_cast<DatagramSocket*>(self)->receive();
}

void DatagramSocket::prepare_slot(size_t slot) {
  ReturnPath& path = received_[slot].path;
  path.peer.size = sizeof path.peer.storage;
  path.control_bytes = path.control.size();
  pieces_[slot] = {buffers_[slot].data(), kReceivedBytesMax};
  headers_[slot] = datagram_header(path, pieces_[slot]);
}

void DatagramSocket::receive() {
  loop_.enter_callback();
  const auto count =
      static_cast<size_t>(std::max(recvmmsg(fd_.get(), headers_.data(), kBatch, 0, nullptr), 0));
  for (size_t slot = 0; slot < count; ++slot) {
    Datagram& datagram = received_[slot];
    datagram.bytes = {buffers_[slot].data(), headers_[slot].msg_len};
    datagram.path.peer.size = headers_[slot].msg_hdr.msg_namelen;
    datagram.path.control_bytes = headers_[slot].msg_hdr.msg_controllen;
    forget_interface(datagram.path);
  }
  on_batch_(*this, {received_.data(), count});
  flush();
  for (size_t slot = 0; slot < count; ++slot) prepare_slot(slot);
}

void DatagramSocket::reply(const ReturnPath& path, std::string_view bytes) {
  replies_[reply_count_].bytes = bytes;
  replies_[reply_count_].path = path;
  if (++reply_count_ == kBatch) flush();
}

void DatagramSocket::flush() {
  std::array<iovec, kBatch> pieces;
  std::array<mmsghdr, kBatch> headers;
  for (unsigned i = 0; i < reply_count_; ++i) {
    pieces[i] = {replies_[i].bytes.data(), replies_[i].bytes.size()};
    headers[i] = datagram_header(replies_[i].path, pieces[i]);
  }
  for (unsigned done = 0; done < reply_count_;) {
    const int sent = sendmmsg(fd_.get(), &headers[done], reply_count_ - done, 0);
    done += static_cast<unsigned>(std::max(sent, 1));
  }
  reply_count_ = 0;
}

bool DatagramSocket::send_to(const SocketAddress& peer, std::string_view bytes) {
  return sendto(fd_.get(), bytes.data(), bytes.size(), 0, peer.get(), peer.size) >= 0;
}

uint32_t DatagramSocket::dropped() const {
  std::array<uint32_t, SK_MEMINFO_VARS> numbers{};
  socklen_t size = sizeof numbers;
  getsockopt(fd_.get(), SOL_SOCKET, SO_MEMINFO, numbers.data(), &size);
  return numbers[SK_MEMINFO_DROPS];
}

}  // namespace kvorum::net
