// HttpServer: HTTP/1 through evhttp, with or without TLS, on one loop. It limits the number of
// connections, the size of requests and the time that a client may take. Create it before the loop
// runs, and destroy it after the loop's last run.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "net/http_connection.h"
#include "net/timer.h"
#include "net/tls.h"

struct bufferevent;
struct evconnlistener;
struct evhttp;

namespace kvorum::net {

struct HttpOptions {
  size_t connections_max = 0;
  // If set, it is called for each connection and must return a context.
  std::function<std::shared_ptr<const TlsContext>()> tls;
};

class HttpServer {
 public:
  // Only the connection may own its handler. Others keep weak pointers.
  using MakeHandler = std::function<std::shared_ptr<HttpHandler>(HttpConnection&)>;

  HttpServer(EventLoop& loop, HttpOptions options, MakeHandler make_handler);
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  Status listen(const Address& address);
  // Closes the listening sockets and all connections. Not from a handler.
  void close();

 private:
  static bufferevent* accepted(event_base* base, void* self);
  static void requested(evhttp_request* request, void* self);
  void adopt_arrivals();
  void finish_turn();
  void close_overdue();

  EventLoop& loop_;
  const HttpOptions options_;
  const MakeHandler make_handler_;
  evhttp* native_;
  std::vector<evconnlistener*> listeners_;  // owned by native_
  std::vector<bufferevent*> arrivals_;      // accepted in this turn; we hold a reference to each
  std::vector<std::unique_ptr<HttpConnection>> connections_;
  Timer timer_;
};

}  // namespace kvorum::net
