// Client: one HTTP connection as a route sees it, on the HTTP thread. Callbacks of its link may
// refer to it, because they end with it. All others must hold a weak pointer.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>

#include "http/node_link.h"
#include "net/http_connection.h"

namespace kvorum::http {

class Client final : public net::HttpHandler, public std::enable_shared_from_this<Client> {
 public:
  Client(net::EventLoop& loop, net::HttpConnection& connection, Backend& backend,
         std::span<const std::string> hosts);

  Backend& backend() { return backend_; }
  NodeLink& link() { return link_; }

  void add_header(const char* name, const char* value) { connection_.add_header(name, value); }
  void reply(int status, const char* type, std::string_view body);
  // Replies {"error": message}, or ends the stream if one has begun. Closes the link.
  void refuse(int status, std::string_view message);
  // The same for an error reply of the node. `status` applies unless its first word implies one.
  void pass_error(const resp::Value& error, int status);

  void begin_stream(const char* type);
  // Pauses the link while the client is behind.
  void stream(std::string_view bytes);

 private:
  void on_request(net::HttpRequest request) override;
  void on_stream_drained() override { link_.resume(); }
  void log_in(std::string_view authorization, std::function<void()> then);
  void add_common_headers(const char* type);

  net::HttpConnection& connection_;
  Backend& backend_;
  const std::span<const std::string> hosts_;
  NodeLink link_;
  bool streaming_ = false;
};

}  // namespace kvorum::http
