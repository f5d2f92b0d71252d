// SetEdit: what one command changes in the set at a key. A set consists of elements without values.
// Each change is an event. Call finish() at the end.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/function_ref.h"
#include "state/collection/bulk_change.h"
#include "state/collection/edit.h"
#include "state/collection/elements.h"
#include "state/collection/packed.h"

namespace kvorum::command {

class SetEdit {
 public:
  // `record` is what the keyspace returned for the key in this command.
  SetEdit(Keyspace& keys, std::string_view key, const std::optional<storage::Record>& record);

  // For reads.
  Elements& members() { return members_; }
  // Returns whether the member is new.
  bool add(std::string_view member);
  // Returns whether the member existed.
  bool remove(std::string_view member);

  // Random members. If they take much memory, pop() finds them again.
  struct Chosen {
    uint64_t count = 0;
    uint64_t bytes = 0;
    uint64_t random_state = 0;  // from which they were drawn
    PackedStrings first;        // all of them, or as many as fit into a portion
  };
  // Chooses so many members, or all. It stops early if that is too much for `change`.
  Chosen choose(uint64_t count, BulkChange& change);
  // Call this before any other change. `visit` must not use the keyspace.
  void pop(const Chosen& chosen, const FunctionRef<void(std::string_view member)>& visit);

  void finish();

 private:
  Elements members_;
  CollectionEdit edit_;
};

}  // namespace kvorum::command
