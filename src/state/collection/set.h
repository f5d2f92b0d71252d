// SetEdit: what one command changes in the set at a key. A set consists of elements without values.
// Each change is an event. Call finish() at the end.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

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
  // The members must exist.
  void pop(const PackedStrings& members);

  void finish();

 private:
  Elements members_;
  CollectionEdit edit_;
};

}  // namespace kvorum::command
