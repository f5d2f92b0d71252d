// ClientContext: gives a local command access to its connection, its loop and its node. The command
// replies immediately through reply(), or later through defer().
#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "command/executable.h"
#include "command/spec.h"
#include "server/node_services.h"
#include "server/session/session.h"

namespace kvorum::server {

class ClientLoop;

// Longer than any client waits, and short enough to be added to any point in time.
inline constexpr std::chrono::milliseconds kTimeoutMax = std::chrono::hours(24 * 365 * 10);

// How CLIENT UNBLOCK ends a command: as if it had timed out, or with an error.
enum class Unblock : uint8_t { kTimeout, kError };
inline constexpr std::string_view kUnblocked = "UNBLOCKED client unblocked via CLIENT UNBLOCK";

using command::is_null_reply;

// The right to reply to a command later, from any thread. The connection runs nothing else until
// then, except behind PUBLISH. Copies share this right: only the first reply counts. If the client
// has disconnected, the reply is dropped.
class Deferred {
 public:
  Deferred(ClientLoop& loop, const Session& session)
      : loop_(&loop),
        session_(session.reference()),
        number_(session.deferral),
        protocol_(session.protocol) {}

  resp::Protocol protocol() const { return protocol_; }
  // `reply` must be complete, and in this protocol.
  void complete(std::string reply) const;
  // Writes the reply with `write(ReplyWriter&)`.
  template <class Write>
  void reply(Write&& write) const {
    std::string text;
    resp::ReplyWriter writer(text, protocol_);
    write(writer);
    complete(std::move(text));
  }

 private:
  ClientLoop* loop_;
  SessionReference session_;
  uint64_t number_;
  resp::Protocol protocol_;
};

class ClientContext {
 public:
  ClientContext(Session& session, ClientLoop& loop, NodeServices& node, resp::ReplyWriter& reply)
      : session_(session), loop_(loop), node_(node), reply_(reply) {}

  Session& session() { return session_; }
  ClientLoop& loop() { return loop_; }
  NodeServices& node() { return node_; }
  resp::ReplyWriter& reply() { return reply_; }

  // Where reply() writes if CLIENT REPLY suppresses nothing. For output that CLIENT REPLY must not
  // suppress.
  std::string& output();

  Deferred defer();
  // For commands that wait for the disk, which may hang. They fail with an error if it
  // makes no progress.
  Deferred defer_for_disk();
  // Closes the connection once the reply has been sent.
  void close_after_reply() { session_.closing = true; }

 private:
  Session& session_;
  ClientLoop& loop_;
  NodeServices& node_;
  resp::ReplyWriter& reply_;
};

}  // namespace kvorum::server
