// RefusingStore: wraps any store and lets one change or commit fail, as if the engine wanted the
// transaction to be repeated. The wrapped store rolls back the earlier changes itself, so this
// tests the rollback of the real store.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "storage/store/store.h"

namespace kvorum::storage {

// `until_refusal` counts down changes and commits to the one that fails; 0: none fails.
class RefusingTransaction final : public Transaction {
 public:
  explicit RefusingTransaction(uint64_t& until_refusal) : until_refusal_(until_refusal) {}
  void begin(Transaction& transaction) {
    inner_ = &transaction;
    failed_ = false;
  }

  std::optional<Record> get(std::string_view key) override { return inner_->get(key); }
  std::optional<KeyHeader> header(std::string_view key) override { return inner_->header(key); }
  void for_each(std::string_view prefix, const Visit& visit) override {
    inner_->for_each(prefix, visit);
  }
  void for_each_from(std::string_view start, const Visit& visit) override {
    inner_->for_each_from(start, visit);
  }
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
    return inner_->element(key);
  }
  void for_each_element(std::string_view start, const VisitElement& visit) override {
    inner_->for_each_element(start, visit);
  }
  void for_each_element_back(std::string_view end, const VisitElement& visit) override {
    inner_->for_each_element_back(end, visit);
  }
  const AppliedState& applied_state() override { return inner_->applied_state(); }

  void put(std::string_view key, const KeyHeader& header, std::string_view value) override {
    if (may_change()) inner_->put(key, header, value);
  }
  size_t put_header(std::string_view key, const KeyHeader& header) override {
    return may_change() ? inner_->put_header(key, header) : 0;
  }
  bool erase(std::string_view key) override { return may_change() && inner_->erase(key); }
  void erase_all() override {
    if (may_change()) inner_->erase_all();
  }
  void put_element(std::string_view key, std::string_view value) override {
    if (may_change()) inner_->put_element(key, value);
  }
  void erase_element(std::string_view key) override {
    if (may_change()) inner_->erase_element(key);
  }
  void set_applied(raft::EntryId applied, UnixMillis stamp, uint64_t revision) override {
    inner_->set_applied(applied, stamp, revision);
  }
  void set_partly_applied(uint64_t items, uint64_t revision) override {
    inner_->set_partly_applied(items, revision);
  }
  void set_configuration(const raft::Configuration& configuration) override {
    inner_->set_configuration(configuration);
  }
  void set_proposer(const Proposer& proposer) override { inner_->set_proposer(proposer); }
  void append_history(EventId first, std::string_view row) override {
    if (may_change()) inner_->append_history(first, row);
  }
  void trim_history(const VisitHistory& visit) override {
    if (may_change()) inner_->trim_history(visit);
  }
  void set_history(const HistoryState& history) override { inner_->set_history(history); }

  bool failed() const override { return failed_ || inner_->failed(); }
  bool commit() override {
    if (may_change()) return inner_->commit();
    inner_->rollback();
    return false;
  }
  void rollback() override { inner_->rollback(); }

 private:
  bool may_change() {
    if (until_refusal_ > 0 && --until_refusal_ == 0) failed_ = true;
    return !failed_;
  }

  uint64_t& until_refusal_;
  Transaction* inner_ = nullptr;
  bool failed_ = false;
};

class RefusingStore final : public Store {
 public:
  explicit RefusingStore(Store& store) : store_(store) {}
  // Makes the n-th change or commit from now fail, once.
  void fail_change(uint64_t n) { until_refusal_ = n; }
  bool refused() const { return until_refusal_ == 0; }

  std::unique_ptr<Reader> new_reader() override { return store_.new_reader(); }
  std::unique_ptr<Writer> new_writer() override {
    return std::make_unique<RefusingWriter>(store_.new_writer(), until_refusal_);
  }
  AppliedState applied_state() override { return store_.applied_state(); }
  Result<AppliedState> checkpoint() override { return store_.checkpoint(); }
  Status backup(const std::string& folder) override { return store_.backup(folder); }
  Result<std::unique_ptr<BackupSource>> open_backup() override { return store_.open_backup(); }
  Result<AppliedState> replace(const std::string& folder) override {
    return store_.replace(folder);
  }
  StoreStats stats() override { return store_.stats(); }

 private:
  class RefusingWriter final : public Writer {
   public:
    RefusingWriter(std::unique_ptr<Writer> writer, uint64_t& until_refusal)
        : writer_(std::move(writer)), transaction_(until_refusal) {}
    Transaction& begin() override {
      transaction_.begin(writer_->begin());
      return transaction_;
    }

   private:
    std::unique_ptr<Writer> writer_;
    RefusingTransaction transaction_;
  };

  Store& store_;
  uint64_t until_refusal_ = 0;
};

}  // namespace kvorum::storage
