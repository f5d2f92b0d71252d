#include "net/socket.h"

#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "base/check.h"
#include "net/tls_stream.h"

namespace kvorum::net {

namespace {

constexpr size_t kDecryptedAtOnceMax = size_t{64} * 1024;
// Also limits the records that wait for a slow reader.
constexpr size_t kEncryptedAtOnceMax = size_t{128} * 1024;

Socket::Moved moved_by_call(ssize_t result, size_t offered) {
  if (result < 0) {
    return {.error = errno == EAGAIN || errno == EINTR ? 0 : errno, .more = errno == EINTR};
  }
  const auto bytes = static_cast<size_t>(result);
  return {.bytes = bytes, .more = bytes == offered};
}

size_t total_size(std::span<const iovec> pieces) {
  size_t size = 0;
  for (const iovec& piece : pieces) size += piece.iov_len;
  return size;
}

Socket::Moved receive_plain(int fd, std::span<char> room) {
  const ssize_t result = recv(fd, room.data(), room.size(), MSG_DONTWAIT);
  if (result == 0) return {.ended = true};
  return moved_by_call(result, room.size());
}

Socket::Moved send_plain(int fd, const void* data, size_t size) {
  return moved_by_call(::send(fd, data, size, MSG_NOSIGNAL | MSG_DONTWAIT), size);
}

}  // namespace

Socket::Socket(Fd fd, const TlsContext* tls, TlsRole role)
    : fd_(std::move(fd)),
      tls_(tls != nullptr ? std::make_unique<TlsStream>(*tls, role) : nullptr) {}

Socket::~Socket() = default;
Socket::Socket(Socket&& other) noexcept = default;
Socket& Socket::operator=(Socket&& other) noexcept = default;

bool Socket::is_certified() const {
  return tls_ && tls_->is_certified();
}

std::vector<std::string> Socket::certified_names(CertificateField field) const {
  return tls_ ? tls_->certified_names(field) : std::vector<std::string>();
}

bool Socket::established() const {
  return tls_->established();
}

std::string_view Socket::unsent_records() const {
  return tls_->unsent();
}

size_t Socket::incomplete_bytes() const {
  return tls_->incomplete_bytes();
}

short Socket::events(bool has_output) const {
  const bool sends = unsent_bytes() > 0 || (has_output && !handshaking());
  return static_cast<short>(sends ? POLLIN | POLLOUT : POLLIN);
}

Socket::Moved Socket::receive(std::span<char> room) {
  return tls_ ? receive_encrypted(room) : receive_plain(fd(), room);
}

Socket::Moved Socket::receive_encrypted(std::span<char> room) {
  CHECK(room.size() >= kRoomBytesMin);
  if (tls_->ended()) return {.ended = true};
  std::array<char, kDecryptedAtOnceMax> records;
  const size_t size = std::min(records.size(), room.size() - TlsStream::kRecordBytesMax);
  Moved got = receive_plain(fd(), {records.data(), size});
  if (got.bytes > 0) got.bytes = tls_->decrypt({records.data(), got.bytes}, room);
  if (!tls_->failure().empty()) {
    send_records();  // the alert that tells the other end why
    return {.error = EPROTO};
  }
  // This makes the descriptor readable, so the owner calls again and learns of the end.
  if (tls_->ended()) (void)shutdown(fd(), SHUT_RD);
  return got;
}

Socket::Moved Socket::send(std::span<iovec> pieces) {
  if (tls_) return send_encrypted(pieces);
  if (pieces.size() == 1) return send_plain(fd(), pieces[0].iov_base, pieces[0].iov_len);
  msghdr message{};
  message.msg_iov = pieces.data();
  message.msg_iovlen = pieces.size();
  return moved_by_call(sendmsg(fd(), &message, MSG_NOSIGNAL | MSG_DONTWAIT), total_size(pieces));
}

Socket::Moved Socket::send(std::string_view bytes) {
  iovec piece{const_cast<char*>(bytes.data()), bytes.size()};
  return send(std::span<iovec>(&piece, 1));
}

Socket::Moved Socket::send_encrypted(std::span<iovec> pieces) {
  size_t taken = 0;
  if (tls_->established() && tls_->unsent().empty()) {
    taken = std::min(total_size(pieces), kEncryptedAtOnceMax);
    tls_->encrypt(pieces, taken);
  }
  if (!tls_->failure().empty()) return {.error = EPROTO};
  Moved sent = send_records();
  sent.bytes = taken;
  return sent;
}

Socket::Moved Socket::send_records() {
  const std::string_view records = tls_->unsent();
  if (records.empty()) return {};
  const Moved sent = send_plain(fd(), records.data(), records.size());
  tls_->consume(sent.bytes);
  return sent;
}

// Does not wait. If the kernel has no room, the other end sees a connection that was cut.
void Socket::finish_tls() {
  if (!tls_) return;
  if (tls_->unsent().empty()) tls_->finish();
  send_records();
  tls_->consume(tls_->unsent().size());
}

void Socket::finish() {
  finish_tls();
  (void)shutdown(fd(), SHUT_WR);
}

void Socket::close() {
  finish_tls();
  fd_.reset();
}

std::string Socket::error_text(int error) const {
  if (tls_ && !tls_->failure().empty()) return "TLS failed: " + tls_->failure();
  return handshaking() ? "the TLS handshake failed: " + errno_text(error) : errno_text(error);
}

}  // namespace kvorum::net
