#include "client/transport.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "net/tls.h"

namespace kvorum::client {

namespace {

// More than a TLS record, so that no input stays inside OpenSSL, where poll() cannot see it.
constexpr int kTransferBytesMax = 64 << 10;

Result<net::Fd> open_socket(const net::SocketAddress& address, Deadline deadline) {
  net::Fd fd(::socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  int error = fd.valid() && ::connect(fd.get(), address.get(), address.size) == 0 ? 0 : errno;
  if (error == EINPROGRESS) {
    error = ETIMEDOUT;
    socklen_t size = sizeof error;
    if (wait_writable(fd.get(), deadline)) {
      ::getsockopt(fd.get(), SOL_SOCKET, SO_ERROR, &error, &size);
    }
  }
  if (error == 0 && address.family() != AF_UNIX) {
    const int on = 1;
    ::setsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    if (net::is_connected_to_itself(fd.get())) error = ECONNREFUSED;
  }
  if (error != 0) return fail("cannot connect: {}", net::errno_text(error));
  return fd;
}

// `host` is an IP address or a name.
bool expect_host(SSL* ssl, const std::string& host) {
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host.c_str()) == 1) return true;
  return SSL_set1_host(ssl, host.c_str()) == 1 && SSL_set_tlsext_host_name(ssl, host.c_str()) == 1;
}

}  // namespace

Status Transport::connect(const net::Address& address, const Tls& tls, Deadline deadline) {
  const auto candidates = net::resolve(address, false);
  if (!candidates) return tl::unexpected(candidates.error());
  kvorum::Error error{"the host has no address"};
  auto untried = std::ssize(*candidates);
  for (const net::SocketAddress& candidate : *candidates) {
    // An address that does not answer must leave time for the others.
    const Monotonic start = now();
    auto fd = open_socket(candidate, start + (deadline - start) / untried--);
    if (fd) {
      fd_ = std::move(*fd);
      return tls.context && !address.is_unix() ? handshake(address.host, tls, deadline) : ok();
    }
    error = fd.error();
  }
  return tl::unexpected(error);
}

Status Transport::handshake(const std::string& host, const Tls& tls, Deadline deadline) {
  ssl_.reset(SSL_new(tls.context.get()), SSL_free);
  if (!ssl_ || SSL_set_fd(ssl_.get(), fd()) != 1 || !expect_host(ssl_.get(), host) ||
      SSL_set1_verify_cert_store(ssl_.get(), tls.authorities.get()) != 1 ||
      SSL_set1_chain_cert_store(ssl_.get(), tls.authorities.get()) != 1) {
    return fail("cannot set up TLS: {}", net::take_tls_error());
  }
  ERR_clear_error();
  while (true) {
    const int result = SSL_connect(ssl_.get());
    if (result == 1) return ok();
    const auto ready = wait_to_repeat(result, false, deadline);
    if (!ready) return tl::unexpected(ready.error());
    if (!*ready) return fail("the TLS handshake timed out; check that this is the TLS port");
  }
}

bool Transport::certificate_invalid() const {
  return ssl_ && SSL_get_verify_result(ssl_.get()) != X509_V_OK;
}

Status Transport::write(std::string_view bytes, Deadline deadline) {
  const Result<size_t> sent = write_until(bytes, deadline);
  if (!sent) return tl::unexpected(sent.error());
  return *sent == bytes.size() ? ok() : fail("sending the request timed out");
}

Result<size_t> Transport::write_until(std::string_view bytes, Deadline deadline) {
  const size_t all = bytes.size();
  while (!bytes.empty()) {
    const size_t size = std::min<size_t>(bytes.size(), kTransferBytesMax);
    const ssize_t sent = ssl_ ? SSL_write(ssl_.get(), bytes.data(), static_cast<int>(size))
                              : ::write(fd(), bytes.data(), size);
    if (sent > 0) {
      bytes.remove_prefix(static_cast<size_t>(sent));
      continue;
    }
    const auto ready = wait_to_repeat(sent, true, deadline);
    if (!ready) return tl::unexpected(ready.error());
    if (!*ready) break;
  }
  return all - bytes.size();
}

Result<std::string> Transport::read(Deadline deadline) {
  char room[kTransferBytesMax];
  while (true) {
    const ssize_t received =
        ssl_ ? SSL_read(ssl_.get(), room, kTransferBytesMax) : ::read(fd(), room, sizeof room);
    if (received > 0) return std::string(room, static_cast<size_t>(received));
    const auto ready = wait_to_repeat(received, false, deadline);
    if (!ready) return tl::unexpected(ready.error());
    if (!*ready) return std::string();
  }
}

Result<bool> Transport::wait_to_repeat(ssize_t result, bool writing, Deadline deadline) {
  bool blocked = result < 0 && errno == EAGAIN;
  if (certificate_invalid()) {
    return fail("the node's certificate is not valid: {}",
                X509_verify_cert_error_string(SSL_get_verify_result(ssl_.get())));
  }
  if (ssl_) {
    const int reason = SSL_get_error(ssl_.get(), static_cast<int>(result));
    if (reason == SSL_ERROR_SSL) return fail("TLS failed: {}", net::take_tls_error());
    writing = reason == SSL_ERROR_WANT_WRITE;
    blocked = writing || reason == SSL_ERROR_WANT_READ;
  }
  if (!blocked) return fail("the connection was lost");
  return writing ? wait_writable(fd(), deadline) : wait_readable({fd()}, deadline);
}

}  // namespace kvorum::client
