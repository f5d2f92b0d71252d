// Socket: a connected stream socket, plain or with TLS. It never blocks; its owner waits for the
// descriptor. One thread at a time; movable, so it can travel through a mailbox.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "net/fd.h"

namespace kvorum::net {

class TlsContext;
class TlsStream;

// kAcceptsHttp2 also agrees to HTTP/2 if the client offers it (ALPN), as gRPC's clients demand.
enum class TlsRole : uint8_t { kAccepts, kAcceptsHttp2, kConnects };
// The first common name of the subject, or the URIs among the alternative names.
enum class CertificateField : uint8_t { kCommonName, kUri };

class Socket {
 public:
  static constexpr size_t kRoomBytesMin = size_t{32} * 1024;

  // What one call achieved. With TLS, it may make progress and still move no bytes of the caller.
  struct Moved {
    size_t bytes = 0;
    int error = 0;       // an errno, if the connection is broken
    bool more = false;   // another call may move more without waiting
    bool ended = false;  // there will be no more input
  };

  // Plain if `tls` is null. The handshake advances in receive() and send().
  Socket(Fd fd = {}, const TlsContext* tls = nullptr, TlsRole role = TlsRole::kAccepts);
  ~Socket();
  Socket(Socket&& other) noexcept;
  Socket& operator=(Socket&& other) noexcept;

  int fd() const { return fd_.get(); }
  bool encrypted() const { return tls_ != nullptr; }
  // While true, send() takes no bytes, and waits for input instead of room in the kernel.
  bool handshaking() const { return tls_ && !established(); }
  // Records that the kernel has not accepted yet. receive() may add some. Call send(), even with
  // nothing to send, until there are none.
  size_t unsent_bytes() const { return tls_ ? unsent_records().size() : 0; }
  // Memory that TLS needs for input that has not arrived completely.
  size_t unread_bytes() const { return tls_ ? incomplete_bytes() : 0; }
  // Whether the other end has proved that it owns a valid certificate.
  bool is_certified() const;
  // Empty unless it has.
  std::vector<std::string> certified_names(CertificateField field) const;
  // The events to poll for.
  short events(bool has_output) const;

  // One recv. `room` must have at least kRoomBytesMin.
  Moved receive(std::span<char> room);
  // One send.
  Moved send(std::span<iovec> pieces);
  Moved send(std::string_view bytes);
  // Ends the output after what was sent.
  void finish();
  void close();
  // Explains Moved::error, even after close().
  std::string error_text(int error) const;

 private:
  bool established() const;
  std::string_view unsent_records() const;
  size_t incomplete_bytes() const;
  Moved receive_encrypted(std::span<char> room);
  Moved send_encrypted(std::span<iovec> pieces);
  Moved send_records();
  void finish_tls();

  Fd fd_;
  std::unique_ptr<TlsStream> tls_;
};

}  // namespace kvorum::net
