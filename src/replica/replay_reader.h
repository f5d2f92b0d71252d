// ReplayReader: while a starting node replays its log, this thread reads the keys that the next
// entries change, so that their pages are in the engine's cache when the applier needs them. It
// changes nothing, and a key that it misses costs the applier the time to read the page itself.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <thread>
#include <vector>

#include "raft/types.h"
#include "replica/node_state.h"
#include "storage/store/store.h"

namespace kvorum::replica {

class ReplayReader {
 public:
  // `entries` follow the store's state without a gap, and all of them will be replayed.
  ReplayReader(storage::Store& store, const NodeState& state, std::vector<raft::EntryPtr> entries);
  // Stops the thread wherever it is.
  ~ReplayReader();
  ReplayReader(const ReplayReader&) = delete;
  ReplayReader& operator=(const ReplayReader&) = delete;

 private:
  // An entry, and the bytes of all entries before it.
  struct Position {
    size_t entry = 0;
    uint64_t bytes = 0;
  };

  void run();
  void advance(Position& position) const;
  void drop_replayed();
  void read_keys(const raft::Entry& entry);

  const NodeState& state_;
  std::vector<raft::EntryPtr> entries_;
  const std::unique_ptr<storage::Reader> reader_;
  Position replayed_;  // the first entry that the applier has not finished
  Position next_;
  std::atomic<bool> stopped_{false};
  std::thread thread_;
};

}  // namespace kvorum::replica
