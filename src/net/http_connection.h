// HttpConnection: one client of an HttpServer, on the server's loop. It has at most one request in
// progress. After the client has left, calls do nothing, and the connection and its handler are
// destroyed at the end of the turn.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "net/address.h"
#include "net/event_loop.h"

struct evhttp_connection;
struct evhttp_request;

namespace kvorum::net {

struct HttpRequest {
  // `name` is in lower case. Empty if the header is missing.
  std::string_view header(std::string_view name) const;

  std::string_view method;
  // Both are still percent-encoded.
  std::string path;
  std::string query;
  // The values of a repeated header are joined with commas.
  std::map<std::string, std::string, std::less<>> headers;
  std::string body;
};

class HttpHandler {
 public:
  virtual ~HttpHandler() = default;
  // Answer now or later, with reply() or a stream.
  virtual void on_request(HttpRequest request) = 0;
  // Everything that was streamed has been sent.
  virtual void on_stream_drained() = 0;
};

class HttpConnection {
 public:
  HttpConnection(EventLoop& loop, evhttp_connection* native);
  ~HttpConnection();
  HttpConnection(const HttpConnection&) = delete;
  HttpConnection& operator=(const HttpConnection&) = delete;

  const Endpoints& endpoints() const { return endpoints_; }

  void add_header(const char* name, const char* value);
  void reply(int status, std::string_view body);
  void begin_stream();
  // Returns false if the caller should wait for on_stream_drained before it sends more.
  [[nodiscard]] bool stream(std::string_view bytes);
  void end_stream();

 private:
  friend class HttpServer;

  static void closed(evhttp_connection* native, void* self);
  static void drained(evhttp_connection* native, void* self);
  void serve(evhttp_request* request);
  evhttp_request* finish_request();
  bool overdue() const;
  void close();

  EventLoop& loop_;
  evhttp_connection* native_;          // null once closed
  evhttp_request* request_ = nullptr;  // null while idle
  const int fd_;
  const Endpoints endpoints_;
  Monotonic since_;     // when the last request began or ended
  Monotonic deadline_;  // the maximum while the client owes nothing
  std::shared_ptr<HttpHandler> handler_;
};

}  // namespace kvorum::net
