// DiskWatch: whether the data folder's disk has enough room for later writes. They stop well before
// the disk is full: the control loop checks it regularly, and the log writer checks it whenever
// much was written. Other programs may still fill the disk at any moment. For that case, the file
// `reserve` occupies some space. Once that is given up, threads that must write wait here.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "base/disk.h"
#include "replica/node_state.h"
#include "storage/store/store.h"

namespace kvorum::replica {

// The size of the reserve for a store of `file_bytes`.
uint64_t reserve_bytes_for(DiskSpace disk, uint64_t file_bytes, uint64_t min_free_bytes);

class DiskWatch {
 public:
  DiskWatch(std::string folder, NodeState& state, std::string backup_folder = {});

  // Called before anything in the folder is opened. Opening needs a little space, which comes from
  // the reserve if there is no other. Returns whether the disk is that full.
  bool begin();

  // For the control loop: measures the disk and the store, and publishes the results in NodeState.
  storage::StoreStats measure(storage::Store& store, uint64_t min_free_bytes, bool wants_reserve);
  bool is_measure_due() const;
  // Its first step. The margin must be free for clients to add data. It is `min_free_bytes` and the
  // changes that are not in the store's files yet, less the room that removals have made within
  // these files since the disk became low. The disk may never get that room back, but later writes
  // use it. The margin is at least half of `min_free_bytes`, and what the engine needs.
  uint64_t follow_margin(const storage::StoreStats& stats, uint64_t min_free_bytes);
  // Its second step. `reserve_bytes` is the size of the reserve once there is room for both.
  void keep_free(uint64_t margin, uint64_t reserve_bytes);

  // Called by the log writer: this much was logged, and will also be written to the store.
  void wrote(uint64_t bytes);

  // The rest is for any thread. Frees the reserve, except for what the next start needs: the engine
  // cannot open a store without writing. Returns false if nothing was freed.
  bool give_up_reserve();
  void give_up_whole_reserve() { resize_reserve(0); }
  // The same as give_up_reserve(), and the disk counts as low for a moment.
  bool note_lack_of_room();
  // A write has found the disk full. Returns when another attempt is worthwhile.
  void wait_for_room();
  // The node is stopping. If a thread still waits for room after a moment, the process ends.
  // Nothing is lost, because the write-ahead log has everything that the engine has not written.
  void begin_to_stop();

 private:
  // What has happened since the disk became low. It ends when there is ample room again.
  struct Shortage {
    uint64_t reusable_least = 0;
    uint64_t removed = 0;  // less what was written after it
    uint64_t removed_most = 0;
  };

  void follow_shortage(const storage::StoreStats& stats, uint64_t min_free_bytes);
  uint64_t room_made(const storage::StoreStats& stats, uint64_t min_free_bytes) const;
  OwnRoom room_for_budget(DiskSpace disk, uint64_t min_free_bytes, uint64_t reserve_bytes) const;
  void blame_backups(uint64_t file_bytes);
  bool resize_reserve(uint64_t bytes);
  uint64_t room() const;
  void judge(uint64_t bytes_min);
  void end_if_stopping() const;

  const std::string folder_;
  const std::string backup_folder_;
  NodeState& state_;
  std::atomic<bool> resizes_reserve_{false};
  std::atomic<uint64_t> bytes_min_{0};    // includes the reserve
  std::atomic<uint64_t> start_bytes_{0};  // of the reserve; 0 until the start is over
  std::atomic<uint64_t> written_{0};      // since the control loop's last check
  uint64_t unjudged_ = 0;                 // since the log writer's last check
  std::atomic<int64_t> waited_at_ns_{0};  // when a thread last waited for room
  std::atomic<int64_t> stopping_since_ns_{0};

  // Only for the control loop.
  std::optional<Shortage> shortage_;
  bool backups_share_disk_ = false;
  bool is_emptied_ = false;  // see StoreStats
  // At the last measurement.
  bool low_ = false;
  uint64_t removed_ = 0;
  uint64_t logged_ = 0;
  uint64_t reusable_ = 0;
};

}  // namespace kvorum::replica
