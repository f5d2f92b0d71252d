// Connections: the connections of etcd_load, each with a socket, optional TLS and a Link. If a
// server closes a connection, its call fails, and the connection moves to another endpoint. Used by
// one thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "benchmarks/load/etcd/link.h"
#include "benchmarks/load/load_sockets.h"
#include "net/tls.h"
#include "net/tls_stream.h"

namespace kvorum::benchmarks {

struct ConnectionOptions {
  std::vector<std::string> endpoints;  // "127.0.0.1:2379"; connections take turns with them
  bool json = false;
  net::TlsOptions tls;  // without a certificate, there is no TLS
};

class Connections {
 public:
  Connections(const ConnectionOptions& options, size_t count);

  // The request leaves with the next wait().
  void call(size_t connection, const Request& request);
  // The replies that have come, or none after `longest`. Valid until the next wait().
  const std::vector<Reply>& wait(std::chrono::nanoseconds longest);
  // Only while no other call is under way. A failure ends the program.
  Reply call_and_wait(size_t connection, const Request& request);

 private:
  struct Connection {
    std::string endpoint;
    std::unique_ptr<net::TlsStream> tls;
    std::unique_ptr<Link> link;
    std::optional<Method> open_call;
    bool is_stream = false;
    bool may_have_output = false;
  };

  void open(size_t connection, const std::string& endpoint);
  void note_output(size_t connection);
  void flush(size_t connection);
  void send_records(size_t connection);
  std::string_view decrypt(size_t connection, std::string_view records);
  void receive(size_t connection);
  void on_closed(size_t connection);

  const bool json_;
  std::vector<std::string> live_endpoints_;
  std::shared_ptr<const net::TlsContext> tls_;
  Sockets sockets_;
  std::vector<Connection> connections_;
  std::vector<size_t> with_output_;
  std::vector<Reply> replies_;
  std::string output_;
  std::vector<char> plain_text_;
};

}  // namespace kvorum::benchmarks
