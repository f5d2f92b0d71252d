// LocalCommands: runs the handlers of commands that concern the connection or the node. These may
// use the whole loop, so this is the only part of the dispatch that knows it. Used by the loop's
// thread only.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/client/dispatch/answers.h"

namespace kvorum::server {

class LocalCommands {
 public:
  LocalCommands(ClientLoop& loop, NodeServices& node, const Users& users, Answers& answers)
      : loop_(loop), node_(node), users_(users), answers_(answers) {}

  ClientContext client(Session& session, resp::ReplyWriter& reply) {
    return {session, loop_, node_, reply};
  }

  // See waits_for_earlier_messages().
  bool awaits_messages(Session& session, const Call& call);
  // Runs the session's current command.
  void run(Session& session, const Call& call);
  // The same for PUBLISH. It takes effect after the writes before it, and later commands do not
  // wait for it.
  void publish(Session& session, const Call& call);
  // Runs a command that was read earlier.
  void run_queued(Session& session, const QueuedCommand& queued, std::string& out);

  // Adds a request that is kDue.
  static void enqueue(Session& session, OpenRequest::Local local);
  void run_due(Session& session, OpenRequest& request);

 private:
  ClientLoop& loop_;
  NodeServices& node_;
  const Users& users_;
  Answers& answers_;
  std::vector<std::string_view> args_;  // of the last queued command
};

}  // namespace kvorum::server
