// Replier: one request and its reply, without the way in which it is served. Used by the thread of
// its connection. Only the first reply counts.
#pragma once

#include <string_view>
#include <vector>

#include "frontend/consul/request.h"
#include "frontend/consul/waits.h"
#include "net/http_connection.h"

namespace kvorum::consul {

class Replier {
 public:
  explicit Replier(net::HttpConnection& connection) : connection_(connection) {}
  virtual ~Replier() = default;

  const Request& request() const { return request_; }
  const net::Endpoints& endpoints() const { return connection_.endpoints(); }

  // For a read, before it replies. `revision` is at least that of the last change to the result,
  // and at most that of the state which the result shows. If this returns true, the route must not
  // reply: it is served again after a change to `awaited`, or when the time is up.
  [[nodiscard]] virtual bool blocks(uint64_t revision, const std::vector<Awaited>& awaited) = 0;
  // The same for a result that the client is known to have. False once the time is up.
  [[nodiscard]] virtual bool waits_for(const std::vector<Awaited>& awaited) = 0;

  void add_header(std::string_view name, std::string_view value);
  // A reply whose size depends on the data must be built in a net::ReplyBody of this.
  net::MemoryHolders& memory() const { return connection_.memory(); }
  // If the budget has refused the body, the client is told that instead.
  void reply(int status, std::string_view type, net::ReplyBody& body);
  void reply_json(net::ReplyBody& json, int status = 200);
  void reply(int status, std::string_view type, std::string_view text);
  void reply_json(std::string_view json, int status = 200);
  void reply_empty(int status = 200) { reply(status, {}, ""); }
  void refuse(int status, std::string_view message);

 protected:
  virtual void on_answered() = 0;
  virtual void refuse_long_reply() { refuse(500, net::kReplyDoesNotFit); }

  net::HttpConnection& connection_;
  Request request_;
  bool answered_ = false;
};

// A route whose path ends with a slash takes an argument, which may be missing with that slash.
bool is_route_of(std::string_view route, std::string_view path);
// The path after that of the route.
std::string_view argument_of(std::string_view route, std::string_view path);

}  // namespace kvorum::consul
