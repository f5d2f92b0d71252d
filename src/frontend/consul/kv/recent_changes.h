// RecentChanges: what a read of KV entries cannot tell by itself: when entries were deleted, and
// what has changed since the read. Its memory is limited; for what it has forgotten, it assumes a
// change. Used by one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>

#include "base/function_ref.h"

namespace kvorum::consul {

class RecentChanges {
 public:
  // It knows nothing of the changes up to `revision`.
  explicit RecentChanges(uint64_t revision = 0)
      : tombstones_after_(revision), changes_after_(revision) {}

  // In the order of revisions.
  void add(const std::string& key, uint64_t revision, bool deleted);
  // At least the revision of the last deletion of the key, or of a key with that prefix.
  uint64_t last_deletion(std::string_view key, bool is_prefix) const;
  bool has_change_after(uint64_t revision, FunctionRef<bool(std::string_view key)> matters) const;

 private:
  void forget_older_tombstones();

  std::map<std::string, uint64_t, std::less<>> tombstones_;
  size_t tombstone_bytes_ = 0;
  uint64_t tombstones_after_;
  std::deque<std::pair<uint64_t, std::string>> changes_;
  size_t change_bytes_ = 0;
  uint64_t changes_after_;
};

}  // namespace kvorum::consul
