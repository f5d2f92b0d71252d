// Meter: holds writes to the space budget (space_budget.h). It is the transaction that they use, so
// it sees every row, and judges a write by what it has done. A write that cannot fit any more is
// *stopped*: failed() is true from then on. If it still goes on changing rows, it is *cut*: it
// reads and changes nothing. Either way it must be rolled back. The counts are in logical bytes,
// and the same on every member. Owned by the executor.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "state/space_budget.h"
#include "storage/store/store.h"

namespace kvorum::command {

struct CommandSpec;
class HistoryRecorder;
class Keyspace;

inline constexpr std::string_view kDoesNotFit =
    "NOSPACE the disks have no room for this write, so nothing was done: delete data, change less "
    "at once, or add space";

// However full the disks are, a write may add so much on its way, if it fits in the end.
inline constexpr uint64_t kPassingBytesMin = 2 << 20;

// Only tests change these: all members need the same.
struct MeterLimits {
  // However full the disks are, a write may change rows of this size. They wait in memory.
  uint64_t changed_bytes_min = 32 << 20;
  // And so many of its largest row, so that an element of any size can be removed.
  uint64_t largest_rows = 4;
  // Short commands do not expect to be cut, so they get the time to end.
  uint64_t bytes_before_cut = 1 << 20;
};

class Meter : public storage::Transaction {
 public:
  explicit Meter(HistoryRecorder& history, MeterLimits limits = {})
      : history_(history), limits_(limits) {}

  // Call this before the first item of an entry or part. It also begins the history. The items must
  // use the transaction that it returns.
  storage::Transaction& begin(storage::Transaction& transaction, UnixMillis stamp);
  // Call this after HistoryRecorder::end().
  void end();
  void set_limit(uint64_t limit, uint64_t spare);
  // A large write asks for each MiB that it changes. If the answer is no, the write is stopped, but
  // as by a failure of the store: it is not refused, and must be repeated.
  void ask_for_memory(std::function<bool()> has_memory) { has_memory_ = std::move(has_memory); }

  // Call these around each write of a client. Other changes are counted, but never refused.
  virtual void begin_write();
  // Before each command of the write, also in a script. Only LegacyMeter cares which one it is.
  virtual void begin_command(const CommandSpec&, bool /*in_script*/) {}
  // For the MVCC database, whose rows do not show this. An addition may erase old changes. A
  // removal adds a small change for each key, and frees space only at a later compaction.
  enum class Purpose : uint8_t { kUnknown, kAddition, kRemoval };
  void note_purpose(Purpose purpose) { counts_.purpose = purpose; }
  // For rows that a write removes and puts back unchanged, in bounded number. They do not count.
  void exempt(FunctionRef<void()> change);
  // False: it does not fit.
  [[nodiscard]] virtual bool end_write(Keyspace& keys);
  // What the current write may still add, at most.
  virtual uint64_t room_left() const;
  bool stopped() const { return stopped_; }
  // Unlike failed(), this is not true for a write that was only stopped.
  bool store_failed() const { return lacks_memory_ || inner_->failed(); }

  void put(std::string_view key, const storage::KeyHeader& header, std::string_view value) override;
  size_t put_header(std::string_view key, const storage::KeyHeader& header) override;
  bool erase(std::string_view key) override;
  void erase_all() override;
  void put_element(std::string_view key, std::string_view value) final;
  void put_elements(std::span<const storage::ElementRow> ascending) final;
  void erase_element(std::string_view key) override;
  void erase_elements(std::string_view first, std::string_view last) override;

  std::optional<storage::Record> get(std::string_view key) final {
    return cut_ ? std::nullopt : inner_->get(key);
  }
  std::optional<storage::KeyHeader> header(std::string_view key) final {
    return cut_ ? std::nullopt : inner_->header(key);
  }
  void for_each(std::string_view prefix, const Visit& visit) final {
    inner_->for_each(prefix, until_cut(visit));
  }
  void for_each_from(std::string_view start, const Visit& visit) final {
    inner_->for_each_from(start, until_cut(visit));
  }
  void for_each_created_before(std::optional<EventId> before, const VisitCreated& visit) final {
    inner_->for_each_created_before(before, visit);
  }
  void for_each_due(UnixMillis now, const VisitDue& visit) final {
    inner_->for_each_due(now, visit);
  }
  UnixMillis first_deadline() final { return inner_->first_deadline(); }
  std::optional<std::string> random_key(uint64_t random) final {
    return inner_->random_key(random);
  }
  void for_each_history(EventId after, const VisitHistory& visit) final {
    inner_->for_each_history(after, visit);
  }
  void for_each_history_back(EventId before, const VisitHistory& visit) final {
    inner_->for_each_history_back(before, visit);
  }
  std::optional<std::string_view> element(std::string_view key) final {
    return cut_ ? std::nullopt : inner_->element(key);
  }
  void for_each_element(std::string_view start, const VisitElement& visit) final {
    inner_->for_each_element(start, until_cut(visit));
  }
  void for_each_element_back(std::string_view end, const VisitElement& visit) final {
    inner_->for_each_element_back(end, until_cut(visit));
  }
  void for_each_element_of(std::string_view prefix, std::string_view start,
                           const VisitElement& visit) final {
    inner_->for_each_element_of(prefix, start, until_cut(visit));
  }
  void for_each_element_back_of(std::string_view prefix, std::string_view end,
                                const VisitElement& visit) final {
    inner_->for_each_element_back_of(prefix, end, until_cut(visit));
  }
  std::optional<uint64_t> count_elements_in_memory(std::string_view start,
                                                   std::string_view end) final {
    return cut_ ? std::nullopt : inner_->count_elements_in_memory(start, end);
  }
  std::optional<std::string> element_after_in_memory(std::string_view start,
                                                     uint64_t skipped) final {
    return cut_ ? std::nullopt : inner_->element_after_in_memory(start, skipped);
  }
  void expect_keys(std::span<const std::string_view> keys) final { inner_->expect_keys(keys); }
  void expect_elements(std::span<const std::string_view> keys) final {
    inner_->expect_elements(keys);
  }
  const storage::AppliedState& applied_state() final { return inner_->applied_state(); }

  void set_applied(raft::EntryId applied, UnixMillis stamp, uint64_t revision) final {
    inner_->set_applied(applied, stamp, revision);
  }
  void set_partly_applied(uint64_t items, uint64_t revision) final {
    inner_->set_partly_applied(items, revision);
  }
  void set_configuration(const raft::Configuration& configuration) final {
    inner_->set_configuration(configuration);
  }
  void set_proposer(const storage::Proposer& proposer) final { inner_->set_proposer(proposer); }
  void append_history(EventId first, std::string_view row) final {
    if (!cut_) inner_->append_history(first, row);
  }
  void trim_history(const VisitHistory& visit) final { inner_->trim_history(visit); }
  void set_history(const storage::HistoryState& history) final { inner_->set_history(history); }

  bool failed() const final { return stopped_ || inner_->failed(); }
  bool commit() final { return !stopped_ && inner_->commit(); }
  void rollback() final { inner_->rollback(); }

 protected:
  // Before the row is put.
  virtual void count_element(std::string_view key, std::string_view value);
  // Knowing what a change replaces takes a lookup. While there is ample room, each change counts as
  // a new row instead, until the guesses have become large.
  void note_guess(uint64_t bytes);
  // Once the write is stopped, this leads to the cut.
  void note_changed(uint64_t bytes);

  HistoryRecorder& history_;
  storage::Transaction* inner_ = nullptr;
  std::optional<SpaceBudget> budget_;
  bool metered_ = false;  // there was a budget at begin()
  bool exact_ = false;
  bool stopped_ = false;
  bool cut_ = false;
  std::optional<uint64_t> room_of_write_;  // with the spare; nothing between writes

 private:
  // Of a write, or of the changes between two writes.
  struct Counts {
    int64_t growth = 0;    // of the disk, at most
    uint64_t changed = 0;  // the rows that wait in memory for a write-back
    uint64_t largest = 0;  // of these
    int64_t renewed = 0;   // bytes that were not counted as growth
    bool extends = false;  // a key is new, or a value is longer
    bool removes = false;
    Purpose purpose = Purpose::kUnknown;
  };
  // A row that these counts include, so that changing it again and again counts once.
  struct Recent {
    uint64_t name = 0;
    uint64_t counts = 0;  // see `counts_begun_`
    uint64_t bytes = 0;
    uint64_t fresh_bytes = 0;  // its part of the growth
  };

  template <class Visitor>
  Visitor until_cut(const Visitor& visit) {
    return
        [this, &visit](std::string_view key, const auto& row) { return !cut_ && visit(key, row); };
  }
  void take_counts();
  void count(int64_t growth, uint64_t changed);
  void count_guess(uint64_t bytes);
  void count_deadline(std::string_view key, UnixMillis before, UnixMillis after);
  Recent& recent(std::string_view key);
  void count_row(std::string_view key, size_t value_bytes, int64_t growth);

  const MeterLimits limits_;
  std::optional<SpaceBudget> stored_;
  uint64_t history_bytes_ = 0;  // at begin()
  uint64_t guessed_bytes_ = 0;
  uint64_t bytes_after_stop_ = 0;
  std::function<bool()> has_memory_;
  uint64_t unasked_bytes_ = 0;
  bool lacks_memory_ = false;
  Counts counts_;
  uint64_t counts_begun_ = 1;
  uint64_t event_bytes_ = 0;  // at begin_write()
  bool erased_all_ = false;
  std::vector<Recent> recent_;
};

}  // namespace kvorum::command
