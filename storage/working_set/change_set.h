// ChangeSet: what leads from the state of one commit to that of a later one. Each changed row is in
// it once. It holds the later version, so it should not live long. Used by one thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "storage/working_set/versions.h"

namespace kvorum::storage {

// What the draft has noted since the last cut.
struct SinceCut {
  uint64_t version = 0;  // of that cut
  // Encoded RowChanges. None: they were too many to note, so there is no way to the new state.
  std::optional<std::string> erasures;
  uint64_t bytes_min = 0;  // of the changed rows
};

class ChangeSet {
 public:
  // Ends with the newest version. The caller must have the turn.
  ChangeSet(Versions& versions, AppliedState from, SinceCut since, bool is_written_back);

  const AppliedState& from() const { return from_; }
  const AppliedState& to() const { return version_.state; }
  // Whether a write-back of `to()` has begun. A checkpoint can only be in such a state.
  bool is_written_back() const { return is_written_back_; }

  // Passes the encoded RowChanges to `write` in portions, and returns how many they are.
  // nullopt: they are not known, they exceed `bytes_max`, or `write` has returned false.
  using Write = FunctionRef<bool(std::string_view changes)>;
  std::optional<uint64_t> encode(uint64_t bytes_max, const Write& write) const;

 private:
  Versions::Slot slot_;
  const Version& version_;
  const AppliedState from_;
  const SinceCut since_;
  const bool is_written_back_;
};

}  // namespace kvorum::storage
