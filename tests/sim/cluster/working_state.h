// WorkingState: the real working set above tables in maps, made from an image and turned into one.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>

#include "storage/working_set/working_set.h"
#include "tests/command/memory_store.h"
#include "tests/storage/map_backing.h"

namespace kvorum::sim {

struct WorkingCounts {
  uint64_t write_backs = 0;
  uint64_t crashes = 0;  // within write-backs
  uint64_t loads = 0;
  uint64_t evicted = 0;  // keys that a transaction wrote, and that had to be loaded again

  void add(const WorkingCounts& other);
};

struct WorkingOptions {
  uint64_t bytes_max = 0;
  // Called before each step of a write-back. It may use the store, or throw.
  std::function<void()> before_step;
  WorkingCounts* counts = nullptr;
  // Called where the real store would wait for an open transaction. It must end that.
  std::function<void()> free_turn = [] {};
};

class WorkingState {
 public:
  WorkingState(WorkingOptions options, const command::testing::MemoryStore& content);

  storage::WorkingSet& set() { return *set_; }
  // Stays true after a write-back has thrown. The functions below must not be called then, nor
  // while a transaction is open: one thread cannot wait for itself.
  bool writing_back() const { return writing_back_; }
  void write_back();
  // What the last write-back has left in the tables.
  command::testing::MemoryStore written() const;
  void replace(const command::testing::MemoryStore& content);

 private:
  class LoadCounter;

  WorkingCounts& counts_;
  const std::function<void()> free_turn_;
  storage::MapBacking backing_;
  uint64_t first_revision_;  // later ones were made in this working set
  std::unique_ptr<storage::WorkingSet> set_;
  bool writing_back_ = false;
};

}  // namespace kvorum::sim
