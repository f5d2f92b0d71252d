// The writing half of a store: its only Transaction, which also maintains the two indexes. Owned by
// the applier. A command usually looks up a key and then puts it. The transaction remembers the
// position in the tree and the row, so the put neither searches nor reads again. Rows that change
// repeatedly are written once, because the engine gets slower with every version of a row that a
// transaction writes.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <unordered_map>

#include "base/string_hash.h"
#include "storage/store/known_rows.h"
#include "storage/store/store.h"
#include "storage/store/store_engine.h"
#include "storage/store/store_view.h"
#include "storage/store/wt_session.h"

namespace kvorum::storage {

class StoreTransaction final : public Transaction, private ViewOwner {
 public:
  explicit StoreTransaction(StoreEngine& engine)
      : engine_(engine), changes_(engine.changes()), handles_(engine) {}
  ~StoreTransaction() override;

  void begin();

  std::optional<Record> get(std::string_view key) override;
  std::optional<KeyHeader> header(std::string_view key) override;
  void for_each(std::string_view prefix, const Visit& visit) override;
  void for_each_from(std::string_view start, const Visit& visit) override;
  void for_each_created_before(std::optional<EventId> before, const VisitCreated& visit) override;
  void for_each_due(UnixMillis now, const VisitDue& visit) override;
  UnixMillis first_deadline() override;
  std::optional<std::string> random_key(uint64_t random) override;
  void for_each_history(EventId after, const VisitHistory& visit) override;
  void for_each_history_back(EventId before, const VisitHistory& visit) override;
  std::optional<std::string_view> element(std::string_view key) override;
  void for_each_element(std::string_view start, const VisitElement& visit) override;
  void for_each_element_back(std::string_view end, const VisitElement& visit) override;
  const AppliedState& applied_state() override { return state_; }

  void put(std::string_view key, const KeyHeader& header, std::string_view value) override;
  size_t put_header(std::string_view key, const KeyHeader& header) override;
  bool erase(std::string_view key) override;
  void erase_all() override;
  void put_element(std::string_view key, std::string_view value) override;
  void erase_element(std::string_view key) override;
  void set_applied(raft::EntryId applied, UnixMillis stamp, uint64_t revision) override;
  void set_partly_applied(uint64_t items, uint64_t revision) override;
  void set_configuration(const raft::Configuration& configuration) override;
  void set_proposer(const Proposer& proposer) override { state_.set_proposer(proposer); }
  void append_history(EventId first, std::string_view row) override;
  void trim_history(const VisitHistory& visit) override;
  void set_history(const HistoryState& history) override { state_.history = history; }

  bool failed() const override { return failed_; }
  bool commit() override;
  void rollback() override;

 private:
  using Step = StoreReads::Step;

  bool rolled_back() override {
    failed_ = true;
    return false;
  }
  bool usable() override { return !failed_; }

  // Looks up `key` unless it was the last key looked up. Returns false if the transaction failed.
  bool locate(std::string_view key);
  // Replaces the row of the located key with `next_row_` and updates the indexes.
  void replace_row(std::string_view key, const KeyHeader& header);
  void compose_row(const KeyHeader& header, std::string_view value);
  // Writes the row of the located key if it has changed, or keeps it in memory if it probably
  // changes again. Then forgets the key.
  void leave_row();
  void write_row(std::string_view key, std::string_view row);
  // Writes all rows that are in memory.
  void save_rows();
  void index_created(EventId created, std::string_view key, bool present);
  void index_deadline(UnixMillis deadline, std::string_view key, bool present);
  void index_row(WT_CURSOR* cursor, bool present);
  WT_CURSOR* history_cursor();
  // Creates the table if this is the first element row of all.
  WT_CURSOR* elements_cursor();
  bool leave_element(std::string_view key);
  void write_element(std::string_view key, std::string_view value);
  void save_elements();
  void limit_known_rows();
  void walk_elements(Step step, std::string_view bound, const VisitElement& visit);
  void read_ahead(Step step, const std::string& bound);
  void walk_table(Step step, const std::string& bound, size_t noted, const VisitElement& visit);
  void note_removed(uint64_t row_bytes);
  void save_applied();
  void save_configuration();
  // Reads the state that a new engine holds.
  void load_state();
  // Prepares for the next transaction after a commit or rollback.
  void finish();
  // Returns true if `code` means success. Marks the transaction as failed if it must be retried.
  bool done(int code, std::string_view operation);

  struct Handles {
    Handles(WtConnection& connection, ViewOwner& owner);
    WtConnection& connection;
    WtSession session;
    StoreReads reads;
    WT_CURSOR* const created;
    WT_CURSOR* deadlines = nullptr;  // opened when the first key has a deadline
    WT_CURSOR* history = nullptr;    // opened when the first row is written or removed
  };

  StoreEngine& engine_;
  ChangeMarks& changes_;
  EngineHandles<Handles> handles_;

  bool active_ = false;
  bool failed_ = false;
  uint64_t removed_bytes_ = 0;  // see StoreEngine::removed_bytes()

  // The key that was last looked up.
  bool located_ = false;
  std::string located_key_;
  bool stored_ = false;      // the table has a row of this key
  bool positioned_ = false;  // the keys cursor is on it
  bool repeated_ = false;    // this transaction had changed the row before
  // The key's row, if `present_`. If `unsaved_`, it is in `row_`, and differs from the table's.
  bool present_ = false;
  bool unsaved_ = false;
  Record found_;
  std::string row_;  // header and value

  // Other rows that changed repeatedly. The table has older ones.
  std::unordered_map<std::string, std::string, StringHash, std::equal_to<>> rows_;

  KnownRows known_;  // element rows; kept from one commit to the next
  // The element row that was last looked up; empty: none. If it exists, the cursor is on it.
  std::string element_key_;
  std::optional<std::string_view> element_;
  int element_walks_ = 0;  // in progress

  std::string next_row_;
  std::string escape_buffer_;
  std::string index_key_;

  AppliedState state_;      // what commit() stores
  AppliedState committed_;  // what the engine holds, and what rollback() restores
};

class StoreWriter final : public Writer {
 public:
  explicit StoreWriter(StoreEngine& engine) : transaction_(engine) {}
  Transaction& begin() override {
    transaction_.begin();
    return transaction_;
  }

 private:
  StoreTransaction transaction_;
};

}  // namespace kvorum::storage
