#include "node/recovery/salvage_replay.h"

#include <algorithm>
#include <deque>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/parse_number.h"
#include "command/etcd/import_command.h"
#include "command/executable.h"
#include "command/executor.h"
#include "command/parse.h"
#include "command/plain_keys.h"
#include "etcd/commands.h"
#include "replica/entry_execution.h"
#include "state/collection/due_work.h"
#include "state/collection/stored.h"
#include "state/key_store.h"
#include "state/meter.h"
#include "storage/salvage/guarded_store.h"

namespace kvorum::server {
namespace {

using command::Executed;

struct LoggedCall {
  const command::CommandSpec* spec = nullptr;
  std::vector<std::string> args;  // qualified

  bool is_any_of(std::initializer_list<std::string_view> names) const {
    return std::ranges::find(names, spec->name) != names.end();
  }
};

struct LoggedItem {
  std::vector<LoggedCall> calls;
  std::vector<EventId> watched;
  uint64_t chain = 0;
  bool is_expiry = false;
  bool is_grace = false;

  // The etcd port sends no transactions of Redis.
  bool is_etcd() const {
    return calls.size() == 1 && (command::has_flag(*calls[0].spec, command::kFlagEtcd) ||
                                 calls[0].is_any_of({command::mvcc::kImportCommand}));
  }
  // It changes neither keys nor leases, and no other write depends on it.
  bool is_announcement() const { return is_etcd() && calls[0].is_any_of({etcd::kAnnounce}); }

  template <class Predicate>
  bool has_call(const Predicate& predicate) const {
    return std::ranges::any_of(calls, predicate);
  }
};

std::vector<LoggedItem> items_of(const command::CommandTable& table, std::string_view data,
                                 FeatureLevel level) {
  std::vector<LoggedItem> items;
  command::BatchReader reader(data);
  const bool plain_keys = command::has_plain_keys(reader, level);
  std::deque<std::string> qualified;
  for (command::BatchItem read; reader.next(read);) {
    if (plain_keys) command::qualify_keys(table, read, qualified);
    LoggedItem& item = items.emplace_back();
    item.chain = reader.chain();
    item.is_expiry = std::holds_alternative<command::BatchExpireDue>(read);
    item.is_grace = std::holds_alternative<command::BatchGrace>(read);
    const auto add = [&](command::Args args) {
      item.calls.push_back({command::find_loggable(table, args), {args.begin(), args.end()}});
    };
    if (const auto* single = std::get_if<command::BatchCommand>(&read)) add(single->args);
    if (const auto* transaction = std::get_if<command::BatchTransaction>(&read)) {
      std::ranges::for_each(transaction->commands, add);
      for (const auto& [key, modified, since] : transaction->watches) {
        item.watched.push_back(std::max(modified, EventId{since.value_or(0), 0}));
      }
    }
  }
  return items;
}

// Whether its effect does not depend on the values that its keys had.
bool ignores_old_values(const LoggedCall& call) {
  if (call.spec->name != "set") {
    return call.is_any_of({"setex", "psetex", "mset", "del", "unlink", "flushall", "flushdb"});
  }
  const auto is = [&call](std::string_view option) {
    return command::is_word(call.args[3], option);
  };
  return call.args.size() == 3 ||
         (call.args.size() == 5 && (is("ex") || is("px") || is("exat") || is("pxat")));
}

bool is_script_call(const LoggedCall& call) {
  return command::runs_script(*call.spec);
}

// The qualified keys that the call may change. Nothing if that may be any key.
std::optional<std::vector<std::string>> keys_changed_by(const LoggedCall& call) {
  if (is_script_call(call)) return std::nullopt;
  std::vector<std::string> keys;
  if (call.spec->name == "evict") keys.assign(call.args.begin() + 2, call.args.end());
  if (call.spec->name == "evictto") keys.assign(call.args.begin() + 3, call.args.end());
  if (!command::has_flag(*call.spec, command::kFlagWrite) || call.spec->name == "checkall") {
    return keys;
  }
  const std::vector<std::string_view> args(call.args.begin(), call.args.end());
  for (const std::string_view key : command::keys_of(*call.spec, args)) keys.emplace_back(key);
  if (keys.empty()) return std::nullopt;
  if (!call.is_any_of({"move", "copy"})) return keys;
  const std::string name(command::shown_key(keys.back()));
  for (const std::string_view arg : command::Args(args).subspan(keys.size() + 1)) {
    const std::optional<uint32_t> database = parse_number<uint32_t>(arg);
    if (database) keys.push_back(command::qualify(*database, name));
  }
  return keys;
}

class DamagedReplay {
 public:
  DamagedReplay(const command::CommandTable& table, storage::DamagedStore& store, EtcdLosses& etcd)
      : table_(table),
        store_(store),
        losses_(store.losses()),
        etcd_(etcd),
        writer_(store.rows().new_writer()),
        executor_(table) {
    if (store.lost_deadlines() || !losses_.unnamed.empty()) lose_count_of_revisions();
    // These rows have the deadlines of leases, and the space budget.
    const std::string_view due_work("\0", 1);
    if (etcd.omits_rows || any_has_key_with(store.holes(storage::Table::kElements), due_work)) {
      stop_etcd_at(0);
    }
  }

  void execute(const raft::EntryPtr& logged);
  uint64_t left_out() const { return left_out_; }

 private:
  // Once an item is left out, later ones may get other revisions than they had. Random choices
  // follow from those.
  void lose_count_of_revisions() {
    if (!exact_to_) exact_to_ = store_.rows().applied_state().revision;
  }
  bool is_unpredictable(const LoggedItem& item) const;
  void leave_out_unpredictable();
  void leave_out(size_t number);
  void mark_outdated(const LoggedItem& item);
  // From this item on, nothing changes the MVCC database.
  void stop_etcd_at(size_t number);
  bool is_etcd_stopped_at(size_t number) const { return etcd_stop_ && *etcd_stop_ <= number; }
  void leave_out_etcd_write(size_t number);
  void judge_etcd_expiry(size_t number);
  void stop_etcd_if_leases_need(size_t number);
  bool is_due(command::DueWork work, UnixMillis time);
  void recover_from_failure();
  Executed attempt(const raft::Entry& entry);
  size_t running_item() const { return items_done_ + replies_.items(); }
  bool is_short_of_room();
  bool tolerates(const storage::KeyHeader* header) const;

  const command::CommandTable& table_;
  storage::DamagedStore& store_;
  storage::Losses& losses_;
  EtcdLosses& etcd_;
  const std::unique_ptr<storage::Writer> writer_;
  command::Executor executor_;
  storage::GuardedTransaction transaction_{
      losses_, [this](const storage::KeyHeader* header) { return tolerates(header); }};
  std::optional<uint64_t> exact_to_;  // the last revision that is the original one; none: all are
  uint64_t left_out_ = 0;
  std::optional<size_t> etcd_stop_;  // an item of the current entry; 0 in all later entries
  bool lacks_field_deadlines_ = false;

  // Of the current entry.
  std::vector<LoggedItem> items_;
  std::set<size_t> withdrawn_;
  UnixMillis stamp_ = 0;
  size_t items_done_ = 0;         // by earlier transactions
  command::ReplyBuffer replies_;  // of this transaction
};

void DamagedReplay::execute(const raft::EntryPtr& logged) {
  const raft::Entry& entry = *logged;
  if (entry.kind != raft::EntryKind::kCommands) {
    return replica::execute_entries(table_, {&logged, 1}, *writer_);
  }
  const storage::AppliedState state = store_.rows().applied_state();
  items_ = items_of(table_, entry.data, state.configuration->level);
  items_done_ = state.items_done;
  withdrawn_.clear();
  transaction_.kept_lost().clear();
  stamp_ = entry.stamp;
  for (Executed executed = Executed::kPart; executed != Executed::kDone;) {
    leave_out_unpredictable();
    if (withdrawn_.empty()) {
      executed = attempt(entry);
    } else {
      raft::Entry rest = entry;
      command::withdraw_items(rest.data, withdrawn_);
      executed = attempt(rest);
    }
  }
  // The items before the stop may have added due work.
  if (etcd_stop_.value_or(0) > 0) stop_etcd_at(0);
}

Executed DamagedReplay::attempt(const raft::Entry& entry) {
  replies_.clear();
  transaction_.guard(writer_->begin());
  const Executed executed = executor_.execute(entry, transaction_, nullptr, {}, &replies_);
  if (executed == Executed::kFailed) {
    transaction_.rollback();
    executor_.rolled_back();
    recover_from_failure();
    return executed;
  }
  items_done_ = transaction_.applied_state().items_done;
  CHECK(transaction_.commit());
  if (left_out_ > 0 && is_short_of_room()) {
    losses_.all_outdated = true;
    const bool writes_etcd = std::ranges::any_of(
        items_, [](const LoggedItem& item) { return item.is_etcd() && !item.is_announcement(); });
    if (writes_etcd && !is_etcd_stopped_at(0)) etcd_.outdate_all();
  }
  executor_.committed();
  executor_.take_messages();
  return executed;
}

void DamagedReplay::recover_from_failure() {
  const size_t number = running_item();
  if (transaction_.has_met_hole() && !items_[number].is_etcd() && !is_etcd_stopped_at(number)) {
    return stop_etcd_at(number);  // due work or a grace, which runs again for the other keys
  }
  // Otherwise the executor has abandoned an item, and refuses it the next time. That is only
  // right as long as the space budget is the original one.
  const bool uncertain = exact_to_ && number < items_.size();
  if (transaction_.has_met_loss() || uncertain) leave_out(number);
}

void DamagedReplay::stop_etcd_at(size_t number) {
  if (is_etcd_stopped_at(number)) return;
  etcd_stop_ = number;
  drop_etcd_due_work(*writer_);
}

// Such a write makes no revision of the other keys, and changes none of them.
void DamagedReplay::leave_out_etcd_write(size_t number) {
  if (!withdrawn_.insert(number).second || items_[number].is_announcement()) return;
  stop_etcd_at(number);
  ++left_out_;
  const LoggedCall& call = items_[number].calls[0];
  etcd_.leave_out(call.spec->name, call.args.back());
}

// Leases and the fields of hashes share the limit of an item. If some of them are missing, the
// others may expire in an earlier item than they did.
void DamagedReplay::judge_etcd_expiry(size_t number) {
  if (lacks_field_deadlines_ && is_due(command::DueWork::kExpireLease, stamp_)) {
    stop_etcd_at(number);
  }
  if (!is_etcd_stopped_at(number)) return;
  etcd_.is_behind = etcd_.leased_keys_outdated = true;
  if (!exact_to_ && is_due(command::DueWork::kExpireFields, stamp_)) lose_count_of_revisions();
}

// For an item that is left out because of another key. Any grace of an entry extends all leases.
void DamagedReplay::stop_etcd_if_leases_need(size_t number) {
  if (items_[number].is_expiry && is_due(command::DueWork::kExpireLease, stamp_)) {
    stop_etcd_at(number);
    judge_etcd_expiry(number);
  }
  if (!items_[number].is_grace) return;
  for (size_t other = 0; other < items_.size(); ++other) {
    if (items_[other].is_grace && !withdrawn_.contains(other)) return;
  }
  if (is_due(command::DueWork::kExpireLease, command::kAnyTime)) stop_etcd_at(number);
}

bool DamagedReplay::is_due(command::DueWork work, UnixMillis time) {
  const std::unique_ptr<storage::Reader> reader = store_.rows().new_long_reader();
  bool found = false;
  command::for_each_due_row(reader->begin(), work, std::nullopt, time + 1, [&](std::string_view) {
    found = true;
    return false;
  });
  reader->end();
  return found;
}

// What is left out takes no room, so a write may fit now that was refused then.
bool DamagedReplay::is_short_of_room() {
  const std::unique_ptr<storage::Reader> reader = store_.rows().new_long_reader();
  const std::optional<command::SpaceBudget> budget = command::read_space_budget(reader->begin());
  reader->end();
  return budget && budget->room() < command::kPassingBytesMin;
}

bool DamagedReplay::tolerates(const storage::KeyHeader* header) const {
  if (running_item() >= items_.size() || withdrawn_.contains(running_item())) return true;
  const LoggedItem& item = items_[running_item()];
  if (item.is_expiry)
    return header != nullptr && header->deadline != 0 && header->deadline <= stamp_;
  return item.watched.empty() && std::ranges::all_of(item.calls, ignores_old_values);
}

bool DamagedReplay::is_unpredictable(const LoggedItem& item) const {
  const auto uses_shared_rows = [](const LoggedCall& call) {
    return call.spec->group == "scripting" ||
           command::has_flag(*call.spec, command::kFlagOnlyInLog);
  };
  if (item.has_call(uses_shared_rows) && lost_shared_rows(store_)) return true;
  if (!exact_to_) return false;
  return std::ranges::any_of(item.watched,
                             [this](EventId id) { return id.revision > *exact_to_; }) ||
         item.has_call([](const LoggedCall& call) {
           return call.is_any_of({"spop", "checkall"});
         });
}

// A script may use revisions and random choices for any key. It is executed nevertheless, because
// most do not.
void DamagedReplay::leave_out_unpredictable() {
  for (size_t number = items_done_; number < items_.size(); ++number) {
    if (items_[number].is_etcd() && is_etcd_stopped_at(number)) leave_out_etcd_write(number);
    if (items_[number].is_expiry) judge_etcd_expiry(number);
    if (!withdrawn_.contains(number) && is_unpredictable(items_[number])) leave_out(number);
    losses_.all_outdated |= exact_to_ && items_[number].has_call(is_script_call);
  }
}

// The rest of a chain depends on what its blocking write has found.
void DamagedReplay::leave_out(size_t number) {
  if (items_[number].is_etcd()) return leave_out_etcd_write(number);
  lose_count_of_revisions();
  const uint64_t chain = items_[number].chain;
  for (size_t later = number; later < items_.size(); ++later) {
    const LoggedItem& item = items_[later];
    if (later != number && (chain == 0 || item.chain != chain)) continue;
    if (!withdrawn_.insert(later).second || item.calls.empty()) continue;
    ++left_out_;
    mark_outdated(item);
    // Later writes are checked against the users.
    if (item.has_call([](const LoggedCall& call) { return call.is_any_of({"users"}); })) {
      stop_etcd_at(later);
    }
  }
  stop_etcd_if_leases_need(number);
}

// The marks hold for the whole entry, so earlier items of it that use these keys are left out too.
void DamagedReplay::mark_outdated(const LoggedItem& item) {
  const auto moves_spaces = [](const LoggedItem& other) {
    return other.has_call([](const LoggedCall& call) {
      return call.is_any_of({"swapdb", "flushdb", "flushall"});
    });
  };
  losses_.all_outdated |= std::ranges::any_of(items_, moves_spaces);
  const std::unique_ptr<storage::Reader> reader = store_.rows().new_long_reader();
  command::KeyStore names(reader->begin());
  for (const LoggedCall& call : item.calls) {
    const std::optional<std::vector<std::string>> keys = keys_changed_by(call);
    // Later writes are checked against the users.
    losses_.all_outdated |= !keys || call.is_any_of({"users"});
    lacks_field_deadlines_ |=
        call.is_any_of({"hexpire", "hpexpire", "hexpireat", "hpexpireat", "hsetex", "hgetex"});
    for (const std::string& key : keys.value_or(std::vector<std::string>())) {
      const std::string stored(names.stored_name(key));
      losses_.keys[stored].outdated = true;
      transaction_.kept_lost().insert(stored);
    }
  }
  reader->end();
}

}  // namespace

bool lost_shared_rows(const storage::DamagedStore& store) {
  return any_has_key_with(store.holes(storage::Table::kElements), command::kAfterBodies);
}

uint64_t replay_on_damage(const command::CommandTable& table,
                          std::span<const raft::EntryPtr> entries, storage::DamagedStore& store,
                          EtcdLosses& etcd) {
  DamagedReplay replay(table, store, etcd);
  for (const raft::EntryPtr& entry : entries) replay.execute(entry);
  return replay.left_out();
}

}  // namespace kvorum::server
