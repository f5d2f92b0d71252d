// SnapshotTransfer: the transfer of one snapshot to one node, including all attempts. Belongs to
// the sender's thread; another thread may cancel it.
#pragma once

#include <chrono>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/result.h"
#include "peer/cancellable_wait.h"
#include "peer/snapshot_protocol.h"
#include "peer/snapshot_sender.h"
#include "peer/snapshot_socket.h"

namespace kvorum::peer {

class SnapshotTransfer {
 public:
  // All references must outlive this object.
  SnapshotTransfer(CancellableWait& wait, const Identity& identity,
                   const SnapshotSenderOptions& options, raft::NodeId to, std::string address,
                   storage::BackupSource& source, raft::SnapshotMeta meta,
                   const SnapshotSender::MayGoOn& may_go_on);

  Status run();

 private:
  struct Broken {
    std::string why;
    bool for_good = false;  // another attempt would fail too
  };
  template <class T>
  using Outcome = tl::expected<T, Broken>;

  // The end of a chunk, and the checksum of everything before it.
  struct Mark {
    SnapshotPosition position;
    uint32_t crc = 0;
  };

  Outcome<void> attempt();
  Outcome<void> greet();
  // True if the receiver has already installed the snapshot.
  Outcome<bool> begin();
  Outcome<void> go_on_at(SnapshotPosition position);
  Outcome<void> stream();
  Outcome<void> end();

  bool may_put_chunk() const;
  Outcome<void> put_chunk();
  Outcome<void> take_acknowledgements();
  // Sends, waits and receives once.
  Outcome<void> turn(Monotonic until);
  Outcome<Frame> next_frame(std::chrono::milliseconds timeout);
  Outcome<std::optional<Frame>> received_frame();
  // Why the connection ended: an error line received before, or the socket's error.
  Broken ended(const Error& error);
  SnapshotPosition acknowledged() const { return marks_.front().position; }
  size_t unacknowledged() const { return marks_.size() - 1; }

  CancellableWait& wait_;
  const Identity& identity_;
  const SnapshotSenderOptions& options_;
  const SnapshotSender::MayGoOn& may_go_on_;
  const raft::NodeId to_;
  const std::string address_;
  storage::BackupSource& source_;
  const SnapshotOffer offer_;
  const SnapshotPosition end_;
  const size_t chunk_bytes_;

  std::optional<SnapshotSocket> socket_;
  bool with_spare_secret_ = false;
  // The first mark is acknowledged. The last one is where the next chunk starts.
  std::deque<Mark> marks_;
  std::string chunk_;
  // When the receiver was last heard, or when data last became outstanding.
  Monotonic heard_{0};
  // When the next chunk may be sent.
  Monotonic due_{0};
};

}  // namespace kvorum::peer
