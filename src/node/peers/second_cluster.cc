#include "node/peers/second_cluster.h"

#include "base/logger.h"
#include "node/folder/cluster_id.h"

namespace kvorum::server {

namespace {

// A member dials again after at most NetworkOptions::backoff_max and connect_timeout.
constexpr std::chrono::seconds kListensFor{2};

// A single node starts without delay. Only members need a secret or certificates.
bool may_be_a_member(const Config& config) {
  return !config.raft.secret.empty() || config.tls.peers;
}

}  // namespace

SecondClusterGuard::SecondClusterGuard(const Config& config, const DataFolder& folder)
    : folder_(folder),
      listens_first_(folder.is_new() && !folder.joined() && may_be_a_member(config)) {}

void SecondClusterGuard::port_opened() {
  if (listens_first_) listens_until_ns_.store((clock_.monotonic() + kListensFor).count());
}

bool SecondClusterGuard::listens_for_members() const {
  return noticed_.load() || !folder_.why_stopped().empty() ||
         clock_.monotonic().count() < listens_until_ns_.load();
}

std::optional<std::string> SecondClusterGuard::dialled_by(const peer::Greeting& greeting) {
  // The dialler has taken over from this node's cluster. A member that lost its disk has a new id.
  if (greeting.to == folder_.node()) return std::nullopt;
  std::optional<uint64_t> age_ms;
  if (folder_.is_new()) age_ms = (clock_.monotonic() - started_) / std::chrono::milliseconds(1);
  if (!is_fresh_and_younger(folder_.cluster(), greeting.cluster, clock_.wall_ms(), age_ms) ||
      noticed_.exchange(true)) {
    return std::nullopt;
  }
  const std::string why = fmt::format(
      "this node is in cluster {0}, which has just been founded, but the older cluster {1} has its "
      "member {2} at this address. This node stops, so that clients do not meet two clusters. To "
      "make it that member again, move {3} aside and start it with --join <peer addresses of all "
      "members>; leave the data folders of the other members as they are. {3} keeps what was "
      "written here since the founding. To run it as a cluster of its own instead, give it another "
      "peer address or remove that member from the older cluster (RAFT REMOVE {2}), then delete "
      "{4}",
      folder_.cluster(), greeting.cluster, greeting.to, folder_.path(), folder_.stopped_path());
  if (Status noted = folder_.note_stopped(why); !noted) log_error("{}", noted.error().message);
  return why;
}

}  // namespace kvorum::server
