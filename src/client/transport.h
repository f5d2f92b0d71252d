// Transport: a connection to one node, plain or with TLS, whose calls block until a deadline.
// Unlike connections between nodes, it checks the host name in the server's certificate and needs
// no certificate of its own. One thread at a time; SIGPIPE must be ignored.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "client/deadline.h"
#include "client/tls_files.h"
#include "net/address.h"
#include "net/fd.h"

struct ssl_st;

namespace kvorum::client {

class Transport {
 public:
  // Instead of connect(), for a non-blocking socket that is connected already.
  void adopt(net::Fd socket) { fd_ = std::move(socket); }
  // The deadline does not cover the lookup of a host name.
  Status connect(const net::Address& address, const Tls& tls, Deadline deadline);
  bool certificate_invalid() const;

  Status write(std::string_view bytes, Deadline deadline);
  // Returns how many bytes were sent before the deadline. If some are left, the next call must
  // begin with them, at the same address.
  Result<size_t> write_until(std::string_view bytes, Deadline deadline);
  // Empty if nothing arrives before the deadline. The end of the input is a failure.
  Result<std::string> read(Deadline deadline);
  int fd() const { return fd_.get(); }

 private:
  Status handshake(const std::string& host, const Tls& tls, Deadline deadline);
  // After a call that returned `result` and made no progress: false if the deadline passes before
  // it can be repeated.
  Result<bool> wait_to_repeat(ssize_t result, bool writing, Deadline deadline);

  net::Fd fd_;
  std::shared_ptr<ssl_st> ssl_;
};

}  // namespace kvorum::client
