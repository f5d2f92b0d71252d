// The ways to use a DamagedStore without a wrong result: a transaction that fails, and a store
// whose views are lost (Reader::consistent), when they need a key in its Losses.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "storage/salvage/damaged_store.h"
#include "storage/salvage/guarded_view.h"

namespace kvorum::storage {

// Losses::all_outdated does not stop it. One thread.
class GuardedTransaction final : public GuardedView<Transaction> {
 public:
  // Whether the running command has the same effect, whatever a lost key holds. `header` is what is
  // stored for it, or null. If the command replaces or removes the key, it is no longer lost.
  using Tolerates = std::function<bool(const KeyHeader* header)>;
  GuardedTransaction(Losses& losses, Tolerates tolerates)
      : GuardedView(losses), losses_(losses), tolerates_(std::move(tolerates)) {}

  // These keys stay lost, whatever is written to them.
  std::set<std::string, std::less<>>& kept_lost() { return kept_lost_; }

  void put(std::string_view key, const KeyHeader& header, std::string_view value) override;
  size_t put_header(std::string_view key, const KeyHeader& header) override {
    return inner().put_header(key, header);
  }
  bool erase(std::string_view key) override;
  void erase_all() override;
  void put_element(std::string_view key, std::string_view value) override {
    inner().put_element(key, value);
  }
  void erase_element(std::string_view key) override { inner().erase_element(key); }
  void erase_elements(std::string_view first, std::string_view last) override {
    inner().erase_elements(first, last);
  }
  void set_applied(raft::EntryId applied, UnixMillis stamp, uint64_t revision) override {
    inner().set_applied(applied, stamp, revision);
  }
  void set_partly_applied(uint64_t items, uint64_t revision) override {
    inner().set_partly_applied(items, revision);
  }
  void set_configuration(const raft::Configuration& configuration) override {
    inner().set_configuration(configuration);
  }
  void set_proposer(const Proposer& proposer) override { inner().set_proposer(proposer); }
  void append_history(EventId first, std::string_view row) override {
    inner().append_history(first, row);
  }
  void trim_history(const VisitHistory& visit) override { inner().trim_history(visit); }
  void set_history(const HistoryState& history) override { inner().set_history(history); }

  bool failed() const override { return has_met_loss(); }
  bool commit() override;
  void rollback() override;

 private:
  bool tolerates(const KeyHeader* header) const override { return tolerates_(header); }
  bool is_lost(std::string_view key) const override {
    return losses_.keys.contains(key) && !restored_.contains(key);
  }
  bool is_all_lost() const override { return false; }
  void restore(std::string_view key);

  Losses& losses_;
  const Tolerates tolerates_;
  std::set<std::string, std::less<>> kept_lost_;
  std::set<std::string, std::less<>> restored_;  // by this transaction
  bool erased_all_ = false;                      // the same
};

// For a node that only serves reads. Its writer is not guarded, and nothing is stored.
std::unique_ptr<Store> serve_damaged_store(std::unique_ptr<DamagedStore> store);

}  // namespace kvorum::storage
