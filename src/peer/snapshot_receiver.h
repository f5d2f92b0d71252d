// SnapshotReceiver: receives snapshots from other nodes in `<data>/incoming`, checks them and has
// them installed, on its own thread. One at a time. A transfer whose link broke can continue as
// long as the receiver exists. Leftovers are removed at the start.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/clock.h"
#include "base/mailbox.h"
#include "base/result.h"
#include "base/waker.h"
#include "net/socket.h"
#include "peer/snapshot_folder.h"
#include "peer/snapshot_socket.h"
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

  SnapshotReceiver(const std::string& data_folder, Install install,
                   SnapshotReceiverOptions options = {});
  ~SnapshotReceiver() { stop(); }
  SnapshotReceiver(const SnapshotReceiver&) = delete;
  SnapshotReceiver& operator=(const SnapshotReceiver&) = delete;

  // Any thread; does not block. The handshake must be complete.
  void receive(raft::NodeId from, net::Socket socket, std::string already_read);
  // Any thread. True while a snapshot may yet be installed, even if its sender has died.
  bool is_receiving() const { return receiving_.load(); }
  // Stops promptly, but waits for a verification or installation in progress. Safe to call twice,
  // and concurrently with receive(), which then does nothing.
  void stop();

 private:
  struct Arrival {
    raft::NodeId from;
    net::Socket socket;
    std::string already_read;
  };
  struct Sender {
    raft::NodeId from;
    std::unique_ptr<SnapshotSocket> socket;
    Monotonic heard;
    bool begun = false;
  };
  // A connection to which a last line is being sent. Its input is still read and discarded;
  // otherwise the kernel would discard the line when the socket is closed.
  struct Leaving {
    std::unique_ptr<SnapshotSocket> socket;
    Monotonic until;
  };

  void run();
  void wait();
  Monotonic next_deadline() const;
  void admit(Arrival& arrival);
  void serve();
  void take(Frame frame);
  void begin(const Frame& frame);
  void take_chunk(const SnapshotChunk& chunk);
  void end(uint32_t crc);
  Status verify_and_install();
  // Tells the sender why and drops it. With kFinal, the received data is deleted too.
  void refuse(std::string_view kind, const std::string& why);
  void leave(std::unique_ptr<SnapshotSocket> socket, const std::string& line);
  void see_off();
  void discard();

  const std::string path_;
  const Install install_;
  SnapshotReceiverOptions options_;
  const SystemClock clock_{};
  EventWaker waker_;
  Mailbox<Arrival> arrivals_{size_t{1} << 20, waker_};
  std::atomic<bool> stopping_{false};
  std::atomic<bool> receiving_{false};

  std::optional<Sender> sender_;
  std::unique_ptr<SnapshotFolder> folder_;
  // The id of the last installed snapshot. Its sender may not have received the confirmation.
  std::string installed_;
  std::vector<Leaving> leaving_;
  std::thread thread_;
};

}  // namespace kvorum::peer
