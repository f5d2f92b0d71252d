// Answers: what is common to the ends of all commands of a client loop: where the reply goes,
// refusals, the time that a command took, the counters and the slow log. Used by the loop's thread
// only.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "net/connection.h"
#include "server/client/client_context.h"
#include "server/client/dispatch/call.h"
#include "server/client_memory.h"
#include "server/session/loop_context.h"
#include "server/session/write_target.h"

namespace kvorum::server {

class ClientTracking;
class Monitors;
class Users;

class Answers {
 public:
  Answers(LoopContext& context, Users& users, Monitors& monitors, ClientTracking& tracking)
      : users_(users),
        monitors_(monitors),
        tracking_(tracking),
        context_(context),
        node_(context.node),
        stats_(context.stats) {}

  // Where the reply is written. If CLIENT REPLY suppresses it, this is an empty buffer that the
  // next call clears.
  std::string& output(Session& session) {
    if (session.silent()) {
      dropped_.clear();
      return dropped_;
    }
    return session.output();
  }
  // Answers with an error, which also breaks an open transaction. Always kDone.
  Verdict refuse(Session& session, const Call& call, std::string_view error);
  // The same, for a reason that the session's requests in flight may remove.
  Verdict refuse_when_idle(Session& session, const Call& call, std::string_view error) {
    return session.requests.empty() ? refuse(session, call, error) : Verdict::kWait;
  }

  // When the current command began. Call this before it runs.
  Monotonic lap() {
    if (lap_ == Monotonic(0)) lap_ = node_.clock.monotonic();
    return lap_;
  }
  // Time has passed since the previous command.
  void set_lap(Monotonic began) { lap_ = began; }
  void forget_lap() { lap_ = Monotonic(0); }
  // Counts a command that has run since lap(), or for `elapsed`.
  void account(Session& session, const Call& call, std::string_view reply);
  void account(Session& session, const Call& call, std::string_view reply, Monotonic elapsed);

  // Sends a finished reply, which shares its bytes with equal ones. An oversized one does not: a
  // shared copy counts whole until it is sent, and so would outlast its exemption (MemoryShare).
  template <class Text>
  void send(Session& session, Text&& reply) {
    if (reply.size() <= reply_bytes_max(context_.config())) {
      return session.connection->send_common(std::forward<Text>(reply));
    }
    session.connection->send(std::string(std::forward<Text>(reply)));
  }
  // The same, but an oversized reply is not copied if its batch has no other.
  void send_of_write(Session& session, const WriteReply& reply);

  // For COMMANDLOG. account() measures the replies that it gets. The call of a later reply may
  // lack its arguments.
  void measure_request(const Session& session, const Call& call) const;
  void measure_reply(const Session& session, const Call& call, size_t bytes) const;
  void measure_later_reply(const Session& session, size_t bytes) const;

  // Whether account_scripts() needs the arguments of the commands that scripts call.
  bool wants_script_arguments(const Session& session) const;
  // Counts, shows and tracks what scripts did. Call this after the reply was written.
  void account_scripts(Session& session, const command::ScriptTrace& trace,
                       const command::ReachedRevision& reached);

 private:
  Users& users_;
  Monitors& monitors_;
  ClientTracking& tracking_;
  const LoopContext& context_;
  NodeServices& node_;
  LoopStats& stats_;
  // When the previous command ended, which is also when the current one began. So many small
  // commands need only one clock reading each. 0 if unknown.
  Monotonic lap_{0};
  std::string dropped_;
};

// Call this after a command of a session that tracks keys. CLIENT CACHING applies to the next
// command other than CLIENT, or to the next transaction.
void end_caching(Session& session, const command::CommandSpec* spec);

}  // namespace kvorum::server
