// Client: one HTTP connection as a route sees it, on the HTTP thread. Callbacks of its link may
// refer to it, because they end with it. All others must hold a weak pointer.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "client/local_link.h"
#include "frontend/http/backend.h"
#include "frontend/http/json.h"
#include "frontend/http/routes.h"
#include "net/http_connection.h"
#include "net/timer.h"

namespace kvorum::http {

class Client final : public net::HttpHandler,
                     private client::LocalLink::Owner,
                     public std::enable_shared_from_this<Client> {
 public:
  Client(net::EventLoop& loop, net::HttpConnection& connection, Backend& backend,
         std::span<const std::string> hosts);

  Backend& backend() { return backend_; }
  client::LocalLink& link() { return link_; }
  // Calls `on_reply` for each command. The replies together are limited in size, unless a command
  // writes: its reply may be all that is left of a value.
  void call(const std::vector<Command>& commands, client::LocalLink::OnValue on_reply);

  void add_header(const char* name, const char* value) { connection_.add_header(name, value); }
  // A reply whose size depends on the data must be built in a net::ReplyBody of this.
  net::MemoryHolders& memory() const { return connection_.memory(); }
  // If the budget has refused the body, the client is told that instead.
  void reply(int status, const char* type, net::ReplyBody& body);
  void reply(int status, const char* type, std::string_view text);
  // Replies {"error": message}, or ends the stream if one has begun. No callback follows.
  void refuse(int status, std::string_view message);
  // The same for an error reply of the node. `status` applies unless its kind implies one.
  void pass_error(const client::Error& error, int status = 400);

  // What the route holds besides a net::ReplyBody. It counts as the client's memory.
  void note_collected(size_t bytes);

  // Calls `then` unless the request ends first. Replaces the previous timeout.
  void set_timeout(std::chrono::milliseconds delay, std::function<void()> then);

  // Whether the request asks for server-sent events, as an EventSource does.
  bool accepts_events() const { return accepts_events_; }
  void begin_events();
  // Pauses the link while the client is behind.
  void stream(std::string_view bytes);

 private:
  void on_upload(const net::HttpRequest& head) override;
  void on_request(net::HttpRequest request) override;
  void on_stream_drained() override { link_.set_paused(false); }
  size_t held_bytes() const override { return link_.held_bytes() + collected_bytes_; }
  void connect_link(net::Fd socket) override;
  void on_link_lost(const client::Error& error) override;
  void on_link_read() override { connection_.count_memory(); }
  // Refuses the request and returns null if no route may serve it.
  const Route* choose_route(const net::HttpRequest& request);
  bool was_accepted(std::string_view authorization) const;
  void log_in(std::string_view authorization, std::function<void()> then);
  void cancel_timeout();
  void add_common_headers(const char* type);

  net::HttpConnection& connection_;
  Backend& backend_;
  const std::span<const std::string> hosts_;
  client::LocalLink link_;
  net::Timer timer_;
  std::function<void()> on_timeout_;
  // Of the current request, unless its commands may have had an effect.
  std::optional<std::string> authorization_to_recheck_;
  std::optional<std::string> accepted_authorization_;  // of an earlier request on this link
  size_t collected_bytes_ = 0;
  bool accepts_events_ = false;
  bool challenges_ = true;
  bool writes_ = false;
  bool streaming_ = false;
};

}  // namespace kvorum::http
