// MeteredTransaction: passes everything on to a transaction, and counts in logical bytes what is
// added and freed. It *stops* a write that adds too much: failed() is true from then on, and the
// write must be rolled back. If the write still goes on adding elements, it is *cut*: it reads and
// changes nothing any more, as when the engine gives up a large transaction. The counts are the
// same on every member. Owned by the executor.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/store/store.h"

namespace kvorum::command {

// What a row or an event takes besides its bytes. Removing one does not give it back, since its
// page rarely shrinks.
inline constexpr uint64_t kRowOverheadBytes = 32;

class MeteredTransaction final : public storage::Transaction {
 public:
  // Of one write.
  struct Counts {
    uint64_t added = 0;
    uint64_t freed = 0;  // without the rows that are only abandoned
    // Changes, except those that give a string with a deadline another one and no longer value.
    uint64_t edits = 0;
    // The rows of the due work that removes what was abandoned, with their progress.
    std::vector<std::pair<std::string, std::string>> abandoned;
  };

  // Knowing what a change replaces takes a lookup. Without `exact`, each change counts as a new
  // row and nothing as freed, until the changes have become large.
  void begin(storage::Transaction& inner, bool exact);
  // Nothing is counted outside of a write.
  void begin_write();
  void end_write();
  const Counts& counts() const { return counts_; }
  // For the current write: a change with which `added` would exceed this stops the write.
  void stop_beyond(uint64_t bytes) { added_max_ = bytes; }
  bool stopped() const { return stopped_; }
  bool erased_all() const { return erased_all_; }  // since begin()

  std::optional<storage::Record> get(std::string_view key) override {
    return cut_ ? std::nullopt : inner_->get(key);
  }
  std::optional<storage::KeyHeader> header(std::string_view key) override {
    return cut_ ? std::nullopt : inner_->header(key);
  }
  void for_each(std::string_view prefix, const Visit& visit) override;
  void for_each_from(std::string_view start, const Visit& visit) override;
  void for_each_created_before(std::optional<EventId> before, const VisitCreated& visit) override {
    inner_->for_each_created_before(before, visit);
  }
  void for_each_due(UnixMillis now, const VisitDue& visit) override {
    inner_->for_each_due(now, visit);
  }
  UnixMillis first_deadline() override { return inner_->first_deadline(); }
  std::optional<std::string> random_key(uint64_t random) override {
    return inner_->random_key(random);
  }
  void for_each_history(EventId after, const VisitHistory& visit) override {
    inner_->for_each_history(after, visit);
  }
  void for_each_history_back(EventId before, const VisitHistory& visit) override {
    inner_->for_each_history_back(before, visit);
  }
  std::optional<std::string_view> element(std::string_view key) override {
    return cut_ ? std::nullopt : inner_->element(key);
  }
  void for_each_element(std::string_view start, const VisitElement& visit) override;
  void for_each_element_back(std::string_view end, const VisitElement& visit) override;
  void for_each_element_of(std::string_view prefix, std::string_view start,
                           const VisitElement& visit) override;
  void for_each_element_back_of(std::string_view prefix, std::string_view end,
                                const VisitElement& visit) override;
  std::optional<uint64_t> count_elements_in_memory(std::string_view start,
                                                   std::string_view end) override {
    return cut_ ? std::nullopt : inner_->count_elements_in_memory(start, end);
  }
  std::optional<std::string> element_after_in_memory(std::string_view start,
                                                     uint64_t skipped) override {
    return cut_ ? std::nullopt : inner_->element_after_in_memory(start, skipped);
  }
  void expect_keys(std::span<const std::string_view> keys) override { inner_->expect_keys(keys); }
  void expect_elements(std::span<const std::string_view> keys) override {
    inner_->expect_elements(keys);
  }
  const storage::AppliedState& applied_state() override { return inner_->applied_state(); }

  void put(std::string_view key, const storage::KeyHeader& header, std::string_view value) override;
  size_t put_header(std::string_view key, const storage::KeyHeader& header) override {
    return cut_ ? 0 : inner_->put_header(key, header);
  }
  bool erase(std::string_view key) override;
  void erase_all() override;
  void put_element(std::string_view key, std::string_view value) override;
  void put_elements(std::span<const storage::ElementRow> ascending) override;
  void erase_element(std::string_view key) override;
  void erase_elements(std::string_view first, std::string_view last) override;

  void set_applied(raft::EntryId applied, UnixMillis stamp, uint64_t revision) override {
    inner_->set_applied(applied, stamp, revision);
  }
  void set_partly_applied(uint64_t items, uint64_t revision) override {
    inner_->set_partly_applied(items, revision);
  }
  void set_configuration(const raft::Configuration& configuration) override {
    inner_->set_configuration(configuration);
  }
  void set_proposer(const storage::Proposer& proposer) override { inner_->set_proposer(proposer); }
  void append_history(EventId first, std::string_view row) override {
    if (!cut_) inner_->append_history(first, row);
  }
  void trim_history(const VisitHistory& visit) override { inner_->trim_history(visit); }
  void set_history(const storage::HistoryState& history) override { inner_->set_history(history); }

  bool failed() const override { return stopped_ || inner_->failed(); }
  bool commit() override { return !stopped_ && inner_->commit(); }
  void rollback() override { inner_->rollback(); }

 private:
  static constexpr uint64_t kUnlimited = std::numeric_limits<uint64_t>::max();

  bool looks_up() const { return exact_ && in_write_; }
  // These two return false if the write is cut.
  bool count_row(size_t key_bytes, size_t value_bytes, std::optional<size_t> old_value_bytes);
  bool count_element(std::string_view key, std::string_view value);
  // `visit` for a walk that ends when the write is cut.
  template <class Visitor>
  auto until_cut(const Visitor& visit) {
    return
        [this, &visit](std::string_view key, const auto& row) { return !cut_ && visit(key, row); };
  }

  storage::Transaction* inner_ = nullptr;
  bool exact_ = false;
  bool in_write_ = false;
  uint64_t guessed_bytes_ = 0;  // counted without lookups since begin()
  Counts counts_;
  uint64_t added_max_ = kUnlimited;
  bool stopped_ = false;
  uint64_t element_bytes_after_stop_ = 0;
  bool cut_ = false;
  bool erased_all_ = false;
};

}  // namespace kvorum::command
