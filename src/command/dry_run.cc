#include "command/dry_run.h"

#include <variant>

#include "state/database.h"
#include "state/keyspace.h"

namespace kvorum::command {
namespace {

// Fails at its first change. Then walks through elements find nothing, so the command ends soon.
class DryTransaction final : public storage::Transaction {
 public:
  explicit DryTransaction(storage::View& view) : view_(view) {}

  std::optional<storage::Record> get(std::string_view key) override { return view_.get(key); }
  std::optional<storage::KeyHeader> header(std::string_view key) override {
    return view_.header(key);
  }
  void for_each(std::string_view prefix, const Visit& visit) override {
    view_.for_each(prefix, visit);
  }
  void for_each_from(std::string_view start, const Visit& visit) override {
    view_.for_each_from(start, visit);
  }
  void for_each_created_before(std::optional<EventId> before, const VisitCreated& visit) override {
    view_.for_each_created_before(before, visit);
  }
  void for_each_due(UnixMillis now, const VisitDue& visit) override {
    view_.for_each_due(now, visit);
  }
  UnixMillis first_deadline() override { return view_.first_deadline(); }
  std::optional<std::string> random_key(uint64_t random) override {
    return view_.random_key(random);
  }
  void for_each_history(EventId after, const VisitHistory& visit) override {
    view_.for_each_history(after, visit);
  }
  void for_each_history_back(EventId before, const VisitHistory& visit) override {
    view_.for_each_history_back(before, visit);
  }
  std::optional<std::string_view> element(std::string_view key) override {
    return view_.element(key);
  }
  void for_each_element(std::string_view start, const VisitElement& visit) override {
    if (!failed_) view_.for_each_element(start, visit);
  }
  void for_each_element_back(std::string_view end, const VisitElement& visit) override {
    if (!failed_) view_.for_each_element_back(end, visit);
  }
  const storage::AppliedState& applied_state() override { return view_.applied_state(); }
  bool consistent() const override { return view_.consistent(); }

  void put(std::string_view, const storage::KeyHeader&, std::string_view) override { fail(); }
  size_t put_header(std::string_view, const storage::KeyHeader&) override {
    fail();
    return 0;
  }
  bool erase(std::string_view) override {
    fail();
    return false;
  }
  void erase_all() override { fail(); }
  void put_element(std::string_view, std::string_view) override { fail(); }
  void erase_element(std::string_view) override { fail(); }
  void set_applied(raft::EntryId, UnixMillis, uint64_t) override { fail(); }
  void set_partly_applied(uint64_t, uint64_t) override { fail(); }
  void set_configuration(const raft::Configuration&) override { fail(); }
  void set_proposer(const storage::Proposer&) override { fail(); }
  void append_history(EventId, std::string_view) override { fail(); }
  void trim_history(const VisitHistory&) override { fail(); }
  void set_history(const storage::HistoryState&) override { fail(); }

  bool failed() const override { return failed_; }
  bool commit() override { return false; }
  void rollback() override {}

 private:
  void fail() { failed_ = true; }

  storage::View& view_;
  bool failed_ = false;
};

}  // namespace

bool changes_nothing(const CommandSpec& spec, Args args, const DataView& view,
                     const DryRunContext& context, resp::ReplyWriter& reply) {
  const uint32_t database = split_key(args[0]).database;
  if (view.databases().awaits_repair(database)) return false;
  DryTransaction transaction(view.rows());
  HistoryRecorder unrecorded;
  Keyspace keys(transaction, context.now, 0, context.value_bytes_max, nullptr, unrecorded,
                &view.databases());
  keys.set_work_limits(context.work_limits);
  keys.select(database);
  keys.begin(transaction.applied_state().revision + 1, false);
  keys.begin_write();
  std::get<Write>(spec.handler).run(keys, args, reply);
  return !keys.changed() && !transaction.failed() && !reply.incomplete();
}

}  // namespace kvorum::command
