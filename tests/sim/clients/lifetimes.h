// Lifetimes: keys with a time to live, and fields of a hash that have one, each set once and never
// changed. They must exist until their deadline and disappear soon after it, in the world's time,
// whatever the clocks of the nodes show.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "raft/types.h"
#include "state/keyspace.h"
#include "storage/store/store.h"
#include "tests/sim/clients/workload.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Lifetimes {
 public:
  // `drift_ppm` is the drift of the nodes' monotonic clocks.
  Lifetimes(World& world, uint64_t drift_ppm) : world_(world), drift_ppm_(drift_ppm) {}

  // Returns the number of a new key, which the caller will set with these commands.
  uint64_t draw();
  std::vector<Words> commands_of(uint64_t key) const;
  // The key was set.
  void acknowledged(uint64_t key);

  // Returns a key for a read to check; nothing if there is none.
  std::optional<uint64_t> some_key();
  static bool exists(command::Keyspace& keys, uint64_t key);
  // Whether the key is in the store. Clients do not see it any more if it is due.
  static bool is_stored(storage::View& view, uint64_t key);
  // Reports the result of an up-to-date read that was sent to `node` at `asked`.
  void seen(raft::NodeId node, uint64_t key, bool present, Time asked);
  // Checks that up-to-date reads agree: a key that is gone must stay gone.
  void agrees(raft::NodeId node, uint64_t key, bool present, Time asked, raft::Term term);
  // Checks the keys in the final state of `node`.
  void check_final_state(raft::NodeId node, storage::View& view);
  // From now on there are no faults, so keys must disappear sooner.
  void faults_ended() { calm_since_ = world_.now(); }

 private:
  struct Key {
    Time lives = 0;
    Time set_from = 0;           // when it was requested
    std::optional<Time> set_by;  // when it was acknowledged
    std::optional<Time> gone;    // when a read first reported it
    raft::Term gone_term;        // the term whose leader's time was used
  };
  Time early_max(const Key& key) const;
  // When the key must be gone; nothing while faults may delay its expiry, which needs a write.
  std::optional<Time> gone_by(const Key& key) const;

  World& world_;
  const uint64_t drift_ppm_;
  std::vector<Key> keys_;
  std::vector<uint64_t> acknowledged_;
  std::optional<Time> calm_since_;
};

}  // namespace kvorum::sim
