// Victims: chooses the keys that a cache gives up. As in Redis, they are the worst of a sample.
// The samples continue each other through the index, so each key is judged once in a lap. Used by
// one thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <unordered_set>
#include <vector>

#include "base/clock.h"
#include "state/cache/caches.h"
#include "state/cache/key_uses.h"
#include "storage/store/store.h"

namespace kvorum::server {

struct Victim {
  std::string key;  // qualified
  command::KeyUses::Id id = 0;
  uint64_t bytes = 0;
};

class Victims {
 public:
  // `uses` must outlive it.
  Victims(const command::KeyUses& uses, uint64_t random) : uses_(uses), random_(random) {}

  struct Source {
    storage::View& view;
    const command::Caches& caches;
    const command::CachePool& pool;
    UnixMillis now = 0;
    uint64_t samples = 0;  // for each victim
  };
  // Appends a few victims, worst first, but none beyond those that reach `wanted_bytes`. Returns
  // their bytes. They are not chosen again until they are released.
  uint64_t choose(const Source& source, uint64_t wanted_bytes, std::vector<Victim>& victims);
  void release(command::KeyUses::Id id) { chosen_.erase(id); }

 private:
  struct Candidate {
    uint64_t rank = 0;  // the highest goes first
    command::KeyUses::Id id = 0;
    uint64_t bytes = 0;
    uint32_t database = 0;
    size_t key_at = 0;  // in `keys_`
    size_t key_bytes = 0;
  };

  void sample(const Source& source, const command::CacheIndex& index, uint64_t count);
  uint64_t rank_of(const Source& source, command::KeyUses::Id id, UnixMillis deadline) const;

  const command::KeyUses& uses_;
  uint64_t random_;
  std::map<uint32_t, uint64_t> hands_;  // by database; see sample_index()
  std::unordered_set<command::KeyUses::Id> chosen_;
  std::vector<Candidate> candidates_;
  std::string keys_;
};

}  // namespace kvorum::server
