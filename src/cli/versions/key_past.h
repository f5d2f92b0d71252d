// KeyPast: what the history tells about one key around the id of a rollback, and the commands that
// bring the key back to that id. No I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "cli/versions/history.h"
#include "cli/versions/key_elements.h"
#include "cli/versions/replaced_content.h"
#include "cli/versions/rollback_plan.h"
#include "client/change.h"

namespace kvorum::cli {

class KeyPast {
 public:
  // The changes after the id, oldest first.
  void add_later(const HistoryEntry& entry);
  // Then those up to the id, newest first, for as long as needs_earlier().
  void add_earlier(const HistoryEntry& entry);
  bool needs_earlier() const { return !has_origin_; }
  // Ends the need if the key cannot have existed at the id, or has expired since. `now` is null if
  // it does not exist.
  void conclude_from(const ListedKey* now);
  // The history has no earlier change. `complete`: it has never lost any.
  void end_earlier(bool complete);

  // No commands if the key is as it was. Fails with the reason why it cannot be restored.
  Result<std::vector<client::Request>> restoring_commands(const std::string& key,
                                                          const ListedKey* now) const;
  // Empty if the history does not tell. If the key exists, unchanged elements may be missing.
  KeyElements old_elements() const;

  // A change as it affects a copy of the key.
  struct Step {
    client::Change change;
    bool whole_string = false;  // `change.value` is all of the key's value
    bool origin = false;        // neither the value nor the deadline depends on earlier changes
  };

 private:
  // What became of the deadline that the key had at the id, if it had one.
  enum class OldDeadline : uint8_t { kUntouched, kReached, kRemoved, kOverwritten };
  OldDeadline old_deadline(const ListedKey* now) const;

  std::optional<EventId> first_later_;
  std::optional<EventId> created_;  // of the key that exists now
  OldDeadline old_deadline_ = OldDeadline::kUntouched;
  ReplacedContent replaced_;   // stands in if the earlier changes do not tell
  std::vector<Step> later_;    // those that the present value depends on
  std::vector<Step> earlier_;  // newest first
  bool has_earlier_string_ = false;
  bool has_origin_ = false;
  bool starts_missing_ = false;  // before all of earlier_
};

}  // namespace kvorum::cli
