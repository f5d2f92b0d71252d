// DiskWatch: whether the data folder's disk has enough room for later writes, and a reserve for
// when it has none. Writes stop well before the disk is full: the control loop checks it regularly,
// and the log writer checks it whenever much was written. Other programs may still fill the disk at
// any moment. Then threads that must write wait here.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "base/disk_reserve.h"
#include "replica/node_state.h"

namespace kvorum::replica {

class DiskWatch {
 public:
  DiskWatch(std::string folder, NodeState& state);

  // Called before anything in the folder is opened. Opening needs a little space, which comes from
  // the reserve if there is no other. Returns whether the disk is that full.
  bool begin();
  // Called by the control loop. `bytes_min` must stay free, and includes what the engine needs.
  // `reserve_bytes` is the size of the reserve once there is room for both.
  void look(uint64_t bytes_min, uint64_t reserve_bytes);
  // Whether so much was logged since then that wrote() would judge far too cautiously.
  bool is_look_due() const;
  // Called by the control loop after look(). `used`: see OwnRoom.
  OwnRoom room_for_budget(uint64_t min_free_bytes, std::optional<uint64_t> used) const;
  // Called by the log writer: this much was logged, and will also be written to the store.
  void wrote(uint64_t bytes);

  // Called from any thread. Frees the reserve, except for what the next start needs: the engine
  // cannot open a store without writing. Returns false if nothing was freed.
  bool give_up_reserve();
  // The same for all of it.
  bool give_up_whole_reserve() { return reserve_.give_up(); }
  // The same as give_up_reserve(), and the disk counts as low for a moment.
  bool note_lack_of_room();
  // Called from any thread whose write found the disk full. Returns when another attempt is
  // worthwhile.
  void wait_for_room();
  // The node is stopping. If a thread still waits for room after a moment, the process ends.
  // Nothing is lost, because the write-ahead log has everything that the engine has not written.
  void begin_to_stop();

 private:
  uint64_t room() const;
  void judge(uint64_t bytes_min);
  void set_low(bool low);
  void end_if_stopping() const;

  const std::string folder_;
  NodeState& state_;
  DiskReserve reserve_;
  std::atomic<uint64_t> bytes_min_{0};    // includes the reserve
  std::atomic<uint64_t> start_bytes_{0};  // of the reserve; 0 until the start is over
  std::atomic<uint64_t> written_{0};      // since the control loop's last check
  uint64_t unjudged_ = 0;                 // since the log writer's last check
  std::atomic<int64_t> waited_at_ns_{0};  // when a thread last waited for room
  std::atomic<int64_t> stopping_since_ns_{0};
};

}  // namespace kvorum::replica
