// WorkingTransaction: the store's only Transaction. It changes the working set's draft, and
// maintains the two indexes of the keys. It never fails. Owned by the applier.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "storage/working_set/table_view.h"
#include "storage/working_set/working_set.h"

namespace kvorum::storage {

class WorkingTransaction final : public Writer, public TableView<Transaction, WorkingTransaction> {
 public:
  explicit WorkingTransaction(WorkingSet& set) : set_(set), draft_(set.draft_) {}
  ~WorkingTransaction() override;
  WorkingTransaction(const WorkingTransaction&) = delete;
  WorkingTransaction& operator=(const WorkingTransaction&) = delete;

  Transaction& begin() override;
  Transaction& begin_brief() override;
  bool prefers_brief() const override { return set_.prefers_brief(); }
  bool take_hindered_loads() override { return set_.hindered_loads_.exchange(false); }
  bool failed() const override { return false; }
  bool commit() override;
  void rollback() override;

  const AppliedState& applied_state() override { return state_; }

  void put(std::string_view key, const KeyHeader& header, std::string_view value) override;
  size_t put_header(std::string_view key, const KeyHeader& header) override;
  bool erase(std::string_view key) override;
  void erase_all() override;
  void put_element(std::string_view key, std::string_view value) override;
  void put_elements(std::span<const ElementRow> ascending) override;
  void erase_element(std::string_view key) override;
  void erase_elements(std::string_view first, std::string_view last) override;
  void set_applied(raft::EntryId applied, UnixMillis stamp, uint64_t revision) override;
  void set_partly_applied(uint64_t items, uint64_t revision) override;
  void set_configuration(const raft::Configuration& configuration) override {
    state_.set_configuration(configuration);
  }
  void set_proposer(const Proposer& proposer) override { state_.set_proposer(proposer); }
  void append_history(EventId first, std::string_view row) override;
  void trim_history(const VisitHistory& visit) override;
  void set_history(const HistoryState& history) override { state_.history = history; }

 private:
  friend class TableView<Transaction, WorkingTransaction>;

  const TreeRoot& root(Table table) { return draft_.rows(table).root(); }
  std::optional<std::string_view> find(Table table, std::string_view key) {
    return draft_.find(table, key);
  }
  template <class Each>
  void walk(Table table, Direction direction, std::string_view bound, const Each& each,
            std::string_view prefix = {}) {
    draft_.walk(table, direction, bound, each, prefix);
  }
  std::optional<std::string> random_stored_key() { return draft_.random_stored_key(); }
  void expect(Table table, std::span<const std::string_view> keys);

  void put_record(std::string_view key, const KeyHeader* old, const KeyHeader& header,
                  std::string_view value);
  // Either header may be null.
  void update_indexes(std::string_view key, const KeyHeader* old, const KeyHeader* now);
  // For the row in `index_key_`.
  void set_index_row(Table table, bool present);

  WorkingSet& set_;
  Draft& draft_;
  bool active_ = false;
  bool brief_ = false;
  uint64_t loads_seen_ = 0;  // Draft::loads() at the last expect()
  AppliedState state_;
  std::string index_key_;
};

}  // namespace kvorum::storage
