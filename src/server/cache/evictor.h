// Evictor: on a leader, logs the victims of the caches that are nearly full, and has the keys of
// new caches counted (command/shared/cache_commands.h). No write waits for it, so a cache may
// exceed its limit by the writes that are in flight. Used by the thread of loop 0 only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>

#include "server/cache/disk_ceiling.h"
#include "server/cache/victims.h"
#include "server/reads/local_reader.h"
#include "server/session/loop_context.h"
#include "server/writes/own_writes.h"

namespace kvorum::server {

// Any thread. Whether loop 0 must have a turn after each applied entry.
bool has_to_evict(const replica::NodeState& state);

class Evictor {
 public:
  Evictor(LoopContext& loop, LocalReader& reader, OwnWrites& writes);

  // Call this at the end of every turn with has_to_evict(), before the writes are sent.
  void work();

 private:
  using PoolName = std::optional<uint32_t>;  // see CachePool::database
  struct Progress {
    // By how much clients have filled the pool since the last call.
    uint64_t take_growth(const command::CachePool& expected);

    size_t victims = 0;           // in flight
    uint64_t promised_bytes = 0;  // of those victims
    uint64_t max_bytes = 0;       // the limit at the last turn
    uint64_t known_bytes = 0;     // what the pool was expected to hold after that turn
    DiskCeiling ceiling;
  };

  void count_more();
  // Lowers the pool's limit while the disks are short of room.
  void fit_to_disks(command::CachePool& pool);
  void make_room(const Victims::Source& source);
  void send(const Victims::Source& source, std::span<const Victim> victims);
  void note_reply(std::string_view reply);

  LoopContext& loop_;
  LocalReader& reader_;
  OwnWrites& writes_;
  Victims victims_;
  std::map<PoolName, Progress> progress_;
  bool is_counting_ = false;   // such a command is in flight
  Monotonic resume_at_{0};     // after an error
  Monotonic next_warning_{0};  // that the disks limit a cache
};

}  // namespace kvorum::server
