// LocalCommands: runs the handlers of commands that concern the connection or the node. Used by the
// loop's thread only.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/client/dispatch/answers.h"

namespace kvorum::server {

struct ClusterParts;

class LocalCommands {
 public:
  LocalCommands(const ClientContext::LoopParts& parts, ClusterParts& cluster, const Users& users,
                Answers& answers)
      : parts_(parts), cluster_(cluster), users_(users), answers_(answers) {}

  ClientContext client(Session& session, resp::ReplyWriter& reply) {
    return {session, parts_, reply};
  }

  // See waits_for_earlier_messages().
  bool awaits_messages(Session& session, const Call& call);
  // Runs the session's current command.
  void run(Session& session, const Call& call);
  // The same for PUBLISH. It takes effect after the writes before it, and later commands do not
  // wait for it.
  void publish(Session& session, const Call& call);
  // Runs a command that was read earlier. `request`: see ClientContext.
  void run_queued(Session& session, const QueuedCommand& queued, resp::ReplyWriter reply,
                  uint64_t request = 0);
  // For one of several replies that are held together, as those of a transaction. They share the
  // limit, but a short one always fits. The earlier ones are in `out`, or have `elsewhere` bytes.
  resp::ReplyWriter shared_writer(const Session& session, std::string& out,
                                  size_t elsewhere = 0) const;

  // Adds a request that is kDue.
  static void enqueue(Session& session, OpenRequest::Local local);
  // Returns the size of its reply. `earlier`: that of the replies that are held with it.
  size_t run_due(Session& session, uint64_t number, size_t earlier);

 private:
  const ClientContext::LoopParts parts_;
  ClusterParts& cluster_;
  const Users& users_;
  Answers& answers_;
  std::vector<std::string_view> args_;  // of the last queued command
};

}  // namespace kvorum::server
