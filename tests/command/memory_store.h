// A Store in memory, for tests that need many stores fast. It is stricter than necessary: it
// overwrites a record's value at the next call, so that a handler that keeps it too long fails here
// first, and a transaction can fail at any step. Otherwise it behaves like the real one, also after
// a rollback: memory_store_test.cc compares them. One thread; no reader while a transaction is
// open.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "storage/store/store.h"

namespace kvorum::command::testing {

class MemoryStore final : public storage::Store {
 public:
  std::unique_ptr<storage::Reader> new_reader() override;
  std::unique_ptr<storage::Writer> new_writer() override;
  storage::AppliedState applied_state() override { return state_; }
  Result<storage::AppliedState> checkpoint() override { return fail("not on a disk"); }
  Status backup(const std::string&) override { return fail("not on a disk"); }
  Result<std::unique_ptr<storage::BackupSource>> open_backup() override {
    return fail("not on a disk");
  }
  Result<storage::AppliedState> replace(const std::string&) override {
    return fail("not on a disk");
  }
  storage::StoreStats stats() override { return {}; }
  // A hash of all element rows. Maintained with each change, because stores are compared often.
  uint64_t elements_hash() const { return elements_hash_; }
  // That hash is the sum of these, so it does not depend on the order of changes.
  static uint64_t hash_of_element(std::string_view key, std::string_view value);

  // Called at every step of a transaction: each read, each change, the commit. Returning true fails
  // the transaction, as the engine does when it runs out of cache.
  using Fails = std::function<bool()>;
  void set_fails(Fails fails) { fails_ = std::move(fails); }
  // The n-th step from now fails its transaction.
  void fail_change(uint64_t n) {
    fails_ = [n]() mutable { return n > 0 && --n == 0; };
  }
  // Deliberate bugs, to show that tests find them: a rollback does not restore
  // AppliedState::items_done, or the rows of elements.
  void set_keeps_items_done() { keeps_items_done_ = true; }
  void set_keeps_elements() { keeps_elements_ = true; }

 private:
  friend class MemoryTransaction;
  friend class MemoryReader;
  struct Row {
    storage::KeyHeader header;
    std::string value;
  };

  void set_row(const std::string& key, std::optional<Row> row);
  void set_element(const std::string& key, std::optional<std::string> value);

  std::map<std::string, Row, std::less<>> rows_;
  std::set<std::pair<EventId, std::string>> created_;
  std::set<std::pair<UnixMillis, std::string>> deadlines_;
  std::map<EventId, std::string> history_;
  std::map<std::string, std::string, std::less<>> elements_;
  uint64_t elements_hash_ = 0;
  storage::AppliedState state_;
  Fails fails_;
  bool keeps_items_done_ = false;
  bool keeps_elements_ = false;
  bool in_transaction_ = false;
};

class MemoryTransaction : public storage::Transaction {
 public:
  explicit MemoryTransaction(MemoryStore& store) : store_(store) {}
  void begin();

  std::optional<storage::Record> get(std::string_view key) override;
  std::optional<storage::KeyHeader> header(std::string_view key) override;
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
  const storage::AppliedState& applied_state() override { return store_.state_; }

  void put(std::string_view key, const storage::KeyHeader& header, std::string_view value) override;
  size_t put_header(std::string_view key, const storage::KeyHeader& header) override;
  bool erase(std::string_view key) override;
  void erase_all() override;
  void put_element(std::string_view key, std::string_view value) override;
  void erase_element(std::string_view key) override;
  void set_applied(raft::EntryId applied, UnixMillis stamp, uint64_t revision) override;
  void set_partly_applied(uint64_t items, uint64_t revision) override;
  void set_configuration(const raft::Configuration& configuration) override;
  void set_proposer(const storage::Proposer& proposer) override {
    store_.state_.set_proposer(proposer);
  }
  void append_history(EventId first, std::string_view row) override;
  void trim_history(const VisitHistory& visit) override;
  void set_history(const storage::HistoryState& history) override {
    store_.state_.history = history;
  }
  bool failed() const override { return failed_; }
  bool commit() override;
  void rollback() override;

 private:
  // False if this step or an earlier one failed. Readers' steps never fail.
  bool step();
  void change(std::string_view key, std::optional<MemoryStore::Row> row);
  void change_element(std::string_view key, std::optional<std::string> value);
  bool show_element(const VisitElement& visit, const std::string& key, const std::string& value);
  // Calls a visitor with a copy that is only valid during the call.
  static bool show(const VisitHistory& visit, EventId first, const std::string& row);

  MemoryStore& store_;
  std::string value_;  // the last record points into it
  std::map<std::string, std::optional<MemoryStore::Row>> undo_;
  std::map<std::string, std::optional<std::string>> undo_elements_;
  std::vector<EventId> appended_;
  std::map<EventId, std::string> trimmed_;
  storage::AppliedState state_before_;
  bool active_ = false;
  bool failed_ = false;
};

}  // namespace kvorum::command::testing
