// Link: one connection to a member's Consul port, with one request at a time. It reads only the
// replies that a member sends, which always state their length. Used by the agent's loop.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "cli/agent/dialer.h"
#include "net/http_parser.h"
#include "net/socket_watch.h"

namespace kvorum::cli::agent {

class Link : public std::enable_shared_from_this<Link> {
 public:
  // Each call may release the link.
  class Reader {
   public:
    virtual ~Reader() = default;
    virtual void on_head(net::HttpReplyHead head) = 0;
    virtual void on_body(std::string_view bytes) = 0;
    // The last call.
    virtual void on_end(const Status& status) = 0;
  };

  Link(net::EventLoop& loop, Dialed dialed);

  // A failure is reported later.
  void send(std::string request, Reader& reader);
  void set_paused(bool paused);
  // The reader gets no further calls.
  void close();

  bool is_open() const { return dialed_.transport != nullptr; }
  const std::string& member() const { return dialed_.member; }
  const std::string& peer() const { return dialed_.peer; }
  const consul::Token& login() const { return dialed_.login; }

 private:
  void watch();
  void on_ready(net::SocketWatch::Events events);
  Status write_some();
  Status take(std::string_view bytes);
  void end(const Status& status);

  net::EventLoop& loop_;
  Dialed dialed_;
  std::optional<net::SocketWatch> watch_;  // ends before the socket
  Reader* reader_ = nullptr;
  std::string output_;
  size_t sent_bytes_ = 0;
  std::string head_;
  std::optional<size_t> body_left_;  // after the head
  bool expects_body_ = true;
  bool is_last_ = false;
  bool is_paused_ = false;
};

}  // namespace kvorum::cli::agent
