// SecondClusterGuard: protects clusters whose lists lack members, such as that of a first node
// without raft.join. If such nodes lose their disks, they found a second, empty cluster at members'
// addresses. Each notices when the older cluster dials it there, and must then stop. Any thread.
#pragma once

#include <atomic>
#include <optional>
#include <string>

#include "base/clock.h"
#include "config/config.h"
#include "node/folder/data_folder.h"
#include "peer/handshake.h"

namespace kvorum::server {

class SecondClusterGuard {
 public:
  SecondClusterGuard(const Config& config, const DataFolder& folder);

  // Call this when the peer port begins to accept connections.
  void port_opened();
  // True while a node that has just founded a cluster gives the members of an older one time to
  // dial it. Until then it must serve no clients, and no node may join it.
  bool listens_for_members() const;
  // A node of another cluster, which has proved that it is not a stranger, wanted a member at this
  // address. Returns why this node must stop, if it must; only once. The data folder remembers it.
  std::optional<std::string> dialled_by(const peer::Greeting& greeting);

 private:
  const DataFolder& folder_;
  const SystemClock clock_{};
  const Monotonic started_ = clock_.monotonic();
  const bool listens_first_;
  std::atomic<int64_t> listens_until_ns_{0};
  std::atomic<bool> noticed_{false};
};

}  // namespace kvorum::server
