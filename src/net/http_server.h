// HttpServer: HTTP/1, with or without TLS, on one loop. It limits the number of connections, the
// size of requests and the time that a client may take. A new connection is always accepted, so a
// request that needs no place (HttpConnection::take_place) is always answered. Create the server
// before the loop runs, and destroy it after the loop's last run.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "net/http_connection.h"
#include "net/listener.h"
#include "net/memory_holders.h"
#include "net/timer.h"
#include "net/tls.h"

namespace kvorum::net {

struct HttpOptions {
  size_t connections_max = 0;
  // If set, it is called for each connection and must return a context.
  std::function<std::shared_ptr<const TlsContext>()> tls;
  // If set, it gives the plain text for a request that the server itself refuses. Otherwise the
  // reply is JSON.
  std::function<std::string(const HttpError&)> describe_error;
  // Optional: see HttpConnection::refusal. The text must outlive the server.
  std::function<std::string_view(const Connection&)> refusal;
  std::function<void(int status)> on_reply;  // optional
};

class HttpServer final : public MemoryHolders {
 public:
  // Connections beyond HttpOptions::connections_max, each for a short time.
  static constexpr size_t kSpareConnections = 64;
  // Only the connection may own its handler. Others keep weak pointers.
  using MakeHandler = std::function<std::shared_ptr<HttpHandler>(HttpConnection&)>;

  HttpServer(EventLoop& loop, HttpOptions options, MakeHandler make_handler);
  ~HttpServer() override;
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  Status listen(const Address& address);
  // Serves a connection that another port has accepted.
  void adopt(Socket socket);
  // Closes the listening sockets and all connections. Only after the loop's last run.
  void close();
  // Whether a reply is complete, but not sent yet.
  bool is_sending() const;

  size_t held_bytes() const override { return held_bytes_; }
  std::vector<Holder> holders() const override;
  std::optional<std::string> evict(uint64_t id) override;
  std::optional<Holder> stalled_reader() const override;

 private:
  friend class HttpConnection;

  bool is_crowded() const { return open_ > options_.connections_max; }
  void accept(Fd socket);
  void serve(Socket socket, bool adopted);
  void finish_turn();
  void close_overdue();
  void close_idle(size_t open_max, Monotonic idle_min);

  EventLoop& loop_;
  const HttpOptions options_;
  const MakeHandler make_handler_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  // The connections keep these up to date.
  size_t open_ = 0;
  size_t places_taken_ = 0;
  size_t held_bytes_ = 0;  // besides the buffers of sockets
  bool some_ended_ = false;
  uint64_t last_id_ = 0;
  std::map<uint64_t, std::unique_ptr<HttpConnection>> connections_;
  Timer timer_;
};

}  // namespace kvorum::net
