// SnapshotReceiver: receives snapshots from other nodes in `<data>/incoming`, checks them and has
// them installed, on its own thread. One at a time. A transfer whose link broke can continue as
// long as the receiver exists. Leftovers are removed at the start.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/result.h"
#include "net/socket.h"
#include "raft/types.h"
#include "storage/store/store.h"

namespace kvorum::peer {

enum class SnapshotArrival : uint8_t {
  kBegun,
  kEnded,  // it was verified and is about to be installed, or it was given up
  kLacksRoom,
};

struct SnapshotReceiverOptions {
  // Returns the state of the store in a folder, or an error if it is damaged. Default:
  // Store::verify.
  std::function<Result<storage::AppliedState>(const std::string& folder)> verify = {};
  // A sender that is silent for this long may be replaced by another one.
  std::chrono::milliseconds yield_after{10'000};
  // A sender that is silent for this long is dropped.
  std::chrono::milliseconds silence_max{60'000};
  // Called on the receiver's thread.
  std::function<void(SnapshotArrival)> report = [](SnapshotArrival) {};
};

class SnapshotReceiver {
 public:
  // Replaces the node's state with the store in `folder`, which it moves away on success. Blocks
  // the receiver's thread.
  using Install = std::function<Status(std::string folder, raft::SnapshotMeta meta)>;

  SnapshotReceiver(std::string data_folder, Install install, SnapshotReceiverOptions options = {});
  ~SnapshotReceiver();
  SnapshotReceiver(const SnapshotReceiver&) = delete;
  SnapshotReceiver& operator=(const SnapshotReceiver&) = delete;

  // Any thread; does not block. The handshake must be complete.
  void receive(raft::NodeId from, net::Socket socket, std::string already_read);
  // Any thread. True while a snapshot may yet be installed, even if its sender has died.
  bool is_receiving() const;
  // Stops promptly, but waits for a verification or installation in progress. Safe to call twice,
  // and concurrently with receive(), which then does nothing.
  void stop();

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace kvorum::peer
