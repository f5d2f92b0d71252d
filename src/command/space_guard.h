// SpaceGuard: holds the items of an entry to the space budget (state/space_budget.h). An item that
// does not fit is rolled back and gets -NOSPACE, on every member alike. Owned by the executor.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "command/spec.h"
#include "state/history_recorder.h"
#include "state/keyspace.h"
#include "state/metered_transaction.h"
#include "state/space_budget.h"

namespace kvorum::command {

inline constexpr std::string_view kDoesNotFit =
    "NOSPACE the disks have no room for this write, so nothing was done: delete data or add space";

// So much may be added on the way by a write that fits in the end, however full the disks are.
inline constexpr uint64_t kPassingBytesMin = 2 << 20;

enum class Growth : uint8_t {
  kRemoves,     // is never refused
  kRearranges,  // may use the budget's spare
  kPrepares,    // the same, but adds something: a script that a removal may need
  kAdds,
};
// Not for commands that run a script, whose own commands decide.
Growth growth_of(const CommandSpec& spec);

class SpaceGuard {
 public:
  explicit SpaceGuard(HistoryRecorder& history) : history_(history) {}

  // Call this before the first item of an entry or part. It also begins the history. The items must
  // use the transaction that it returns.
  storage::Transaction& begin(storage::Transaction& transaction, UnixMillis stamp);
  void set_limit(uint64_t limit, uint64_t spare);

  void begin_item();
  // Also for each command of a script.
  void begin_command(const CommandSpec& spec, bool in_script);
  // Whether the current item was stopped halfway.
  bool stopped() const { return metered_ && meter_.stopped(); }
  // Unlike Keyspace::failed(), this is not true for an item that was only stopped.
  bool store_failed() const { return transaction_->failed(); }
  // Takes what the item has added from the budget. False: it does not fit.
  [[nodiscard]] bool end_item(Keyspace& keys);

  // Call this after HistoryRecorder::end().
  void end();

 private:
  void end_command();
  bool frees_enough(Keyspace& keys, uint64_t bytes) const;

  HistoryRecorder& history_;
  storage::Transaction* transaction_ = nullptr;
  MeteredTransaction meter_;
  bool metered_ = false;
  std::optional<SpaceBudget> stored_;
  std::optional<SpaceBudget> budget_;
  uint64_t history_bytes_ = 0;  // at begin()

  // Of the current item.
  Growth growth_ = Growth::kRemoves;
  uint64_t event_bytes_ = 0;               // of its commands that add
  std::optional<Growth> first_in_script_;  // of the current script's first write
  uint64_t added_before_script_ = 0;
  uint64_t source_bytes_ = 0;  // for keeping its scripts, which must not prevent a renewal
  // Of the current command, if it adds: the counts before it.
  struct Before {
    uint64_t edits = 0;
    uint64_t event_bytes = 0;
  };
  std::optional<Before> before_;
};

}  // namespace kvorum::command
