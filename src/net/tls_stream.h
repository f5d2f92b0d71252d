// TlsStream: one end of a TLS connection, without I/O. It turns received records into bytes and
// bytes into records. It never holds back a complete record, so all input that is still to be read
// is in the kernel, where epoll sees it. One thread at a time.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "net/socket.h"
#include "net/tls.h"

struct bio_st;
struct bio_method_st;
struct ssl_st;

namespace kvorum::net {

class TlsStream {
 public:
  // The most that one record contains (RFC 8446, 5.1).
  static constexpr size_t kRecordBytesMax = size_t{16} * 1024;

  // The stream may outlive `context`.
  TlsStream(const TlsContext& context, TlsRole role);
  ~TlsStream();
  TlsStream(const TlsStream&) = delete;
  TlsStream& operator=(const TlsStream&) = delete;

  // Consumes all of `records` and returns how much of `room` it filled. `room` must be larger by
  // kRecordBytesMax, for a record that began earlier. May add to unsent().
  size_t decrypt(std::string_view records, std::span<char> room);
  // Adds the first `size` bytes of `pieces` to unsent(). Only once established().
  void encrypt(std::span<const iovec> pieces, size_t size);
  // Adds the record that ends this direction.
  void finish();

  std::string_view unsent() const { return std::string_view(output_).substr(sent_); }
  void consume(size_t size);

  // An estimate of what OpenSSL holds for an incomplete record or handshake.
  size_t incomplete_bytes() const;

  bool established() const { return established_; }
  bool is_certified() const;                                               // see Socket
  std::vector<std::string> certified_names(CertificateField field) const;  // see Socket
  // The other end has finished its direction.
  bool ended() const { return ended_; }
  // Why the stream can't continue, or empty.
  const std::string& failure() const { return failure_; }

 private:
  static const bio_method_st* transport();
  static int pull(bio_st* bio, char* data, size_t size, size_t* done);
  static int push(bio_st* bio, const char* data, size_t size, size_t* done);
  void write(std::string_view bytes);
  void stopped(int result);

  ssl_st* ssl_;
  std::string_view input_;  // during decrypt()
  std::string output_;
  size_t sent_ = 0;
  std::string failure_;
  std::string first_bytes_;  // received; they tell the size of the hello
  size_t handshake_bytes_ = 0;
  bool awaits_hello_ = false;
  bool established_ = false;
  bool ended_ = false;
};

}  // namespace kvorum::net
