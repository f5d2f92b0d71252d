// SharedOptions: makes CONFIG SET notify-keyspace-events hold on every member. Any loop logs the
// value. Only loop 0 passes it to the node's settings, so an older value never replaces a newer
// one. Used by the loop's thread only.
#pragma once

#include <functional>

#include "command/shared/stored_options.h"
#include "config/notify_flags.h"
#include "server/client/client_context.h"
#include "server/client/cluster/cluster_parts.h"

namespace kvorum::server {

bool sets_shared_option(const command::CommandSpec& spec, command::Args args);

class SharedOptions {
 public:
  explicit SharedOptions(ClusterParts& loop);

  // For a CONFIG SET with sets_shared_option() that has succeeded on this node. Replies once the
  // subscribers of all members are notified of every later change.
  void share(ClientContext& client, command::Args args);
  // The same, if the command gets the reply of another write that follows.
  void share_unanswered(const Session& session, command::Args args);

  // The rest is for loop 0.
  static command::StoredOption read(storage::View& view);
  // Call this with what the replicated state has now.
  void follow(command::StoredOption stored);
  // follow() has seen whatever was stored before this node started.
  void caught_up() { caught_up_ = true; }
  // A CONFIG SET was applied just now. Calls `done` once all loops listen accordingly.
  void adopt(std::function<void()> done);

 private:
  void store(const Session& session, NotifyFlags flags,
             std::function<void(std::string_view reply)> done);
  void spread(const Responder& responder);
  void apply();
  void update_loops(std::function<void()> done);

  ClusterParts& loop_;
  // What the node was started with. It applies besides a value that was stored before that.
  NotifyFlags configured_;
  command::StoredOption stored_;
  bool caught_up_ = false;
};

}  // namespace kvorum::server
