// The part of Node that leaves Redis' files current when the node stops.

#include "config/redis_persistence.h"
#include "node/node.h"
#include "server/rdb/dump_saver.h"

namespace kvorum::server {

void Node::stop_for_signal(int signal) {
  const std::optional<bool> saves =
      dump_saver_ ? config::saves_at_signal(*settings_.snapshot(), signal) : std::nullopt;
  if (!saves) return stop();
  stop(*saves ? ShutdownMode::kSave : ShutdownMode::kNoCheckpoint);
}

// The data of a node that begins again, or is no member any more, are not the cluster's.
void Node::write_last_redis_files() {
  if (!dump_saver_ || begins_again() || was_removed()) return;
  const Status written = dump_saver_->finish(saves_dump(shutdown_mode_.load()));
  if (written) return;
  outcome_ =
      fail("{}. The node's own data in {} are complete", written.error().message, folder_.path());
}

}  // namespace kvorum::server
