// Removals: the keys that were removed lately, so that EXEC notices a watched key that has come and
// gone. Part of the replicated state from feature level 12. The record is a ring of blocks, so it
// forgets the oldest removals, and knows up to which revision it has forgotten.
//
//   prefix          -> number:u64le block     the newest block, which is not full
//   prefix slot:u32be -> block                a full one, in the slot `number` mod kBlocks
//   prefix = due_row(kNeverDue, kRemovals)
//   block  = before:u64le (name:u64le written:u64le)*    `before`: the highest earlier `written`
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "storage/store/store.h"

namespace kvorum::command {

struct Removal {
  // XXH3 of the qualified key. A collision can only make a transaction fail needlessly.
  static uint64_t name_of(std::string_view key);
  // A removal with this name applies to all keys of the database.
  static uint64_t name_of_all(uint32_t database);

  uint64_t name = 0;
  uint64_t written = 0;  // the revision of the key's last change before its removal
};

// An object holds what its transaction has not saved yet.
class Removals {
 public:
  static constexpr size_t kBlockSize = 32;
  static constexpr size_t kBlocks = 4096;
  static constexpr size_t kCapacity = kBlockSize * kBlocks;
  // How many removals outlast a FLUSHALL, at least.
  static constexpr size_t kKeptByFlush = 4096;

  // The number of removals so far. A FLUSHALL may lower it.
  static uint64_t count(storage::View& view);

  void add(const Removal& removal);
  // Call this before Transaction::erase_all().
  void keep_newest(storage::View& view);
  void save(storage::Transaction& transaction);

  // Visits the removals of keys that were written after the revision `since`, and perhaps others.
  // The visits are complete for the keys that were written after the revision that it returns.
  uint64_t for_each(storage::View& view, uint64_t since,
                    FunctionRef<void(const Removal&)> visit) const;

 private:
  std::vector<Removal> added_;
  uint64_t forgotten_ = 0;  // the highest `written` that is neither stored nor in added_
};

}  // namespace kvorum::command
