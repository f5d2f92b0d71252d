// ClientContext: gives a local command access to its connection, its loop and its node. The command
// replies immediately through reply(), or later through reply_later(). Both are limited to
// reply_bytes_max().
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "command/executable.h"
#include "command/spec.h"
#include "server/client/loop_services.h"
#include "server/client/loops.h"
#include "server/client/scheduler/scheduler.h"
#include "server/client_memory.h"
#include "server/session/loop_context.h"

namespace kvorum::server {

using command::is_null_reply;

// Names a request, so that any thread can reply to it. Only the first reply counts, and none if the
// client has disconnected.
class Responder {
 public:
  Responder(LoopMailbox& loop, RequestId request, resp::Protocol protocol, size_t bytes_max)
      : loop_(&loop), request_(request), protocol_(protocol), bytes_max_(bytes_max) {}

  RequestId request() const { return request_; }
  resp::Protocol protocol() const { return protocol_; }
  size_t bytes_max() const { return bytes_max_; }
  // Writes the reply with `write(ReplyWriter&)`. The client gets an error if it is too long.
  template <class Write>
  void reply(Write&& write) const {
    std::string text;
    resp::ReplyWriter writer(text, protocol_, bytes_max_);
    write(writer);
    refuse_if_too_long(writer, 0);
    loop_->post_reply(request_, std::move(text));
  }
  void ok() const {
    reply([](resp::ReplyWriter& writer) { writer.ok(); });
  }
  void integer(int64_t number) const {
    reply([number](resp::ReplyWriter& writer) { writer.integer(number); });
  }
  void error(std::string_view text) const {
    reply([text](resp::ReplyWriter& writer) { writer.error(text); });
  }

 private:
  LoopMailbox* loop_;
  RequestId request_;
  resp::Protocol protocol_;
  size_t bytes_max_;
};

// Adds the session's current command to its queue, as a request that is kElsewhere and a barrier.
OpenRequest& hold_up(Session& session);

class ClientContext {
 public:
  // What is the same for all commands of a loop.
  struct LoopParts {
    LoopServices& loop;
    LoopContext& context;
    Scheduler& scheduler;
  };
  // `request` is the command's number in the session's queue, if it has a place there.
  ClientContext(Session& session, const LoopParts& parts, resp::ReplyWriter& reply,
                uint64_t request = 0)
      : session_(session), parts_(parts), reply_(reply), request_(request) {}

  Session& session() { return session_; }
  LoopServices& loop() { return parts_.loop; }
  NodeServices& node() { return parts_.context.node; }
  const Config& config() const { return parts_.context.config(); }
  resp::ReplyWriter& reply() { return reply_; }
  // Where reply() writes if CLIENT REPLY suppresses nothing. For output that CLIENT REPLY must not
  // suppress.
  std::string& output();

  // The connection runs nothing else until the reply is there, except behind PUBLISH.
  Responder reply_later();
  // For commands that wait for the disk, which may hang. They fail with an error if it makes no
  // progress.
  Responder reply_after_disk();
  // For a command that waits for what may never happen. Not in a transaction.
  void block(std::shared_ptr<Waiter> waiter, Scheduler::Terms terms);
  // Closes the connection once the reply has been sent.
  void close_after_reply() { session_.closing = true; }

 private:
  Session& session_;
  const LoopParts& parts_;
  resp::ReplyWriter& reply_;
  const uint64_t request_;
};

}  // namespace kvorum::server
