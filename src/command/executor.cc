#include "command/executor.h"

#include <fmt/format.h>

#include <set>

#include "base/check.h"
#include "base/feature_level.h"
#include "command/acl/user.h"
#include "command/acl/user_versions.h"
#include "command/executable.h"
#include "command/parse.h"
#include "command/plain_keys.h"
#include "command/shared/cache_commands.h"
#include "command/shared/versions.h"
#include "state/audit_recorder.h"
#include "state/collection/due_work.h"
#include "state/collection/stored.h"
#include "state/database.h"
#include "state/grace.h"
#include "state/memory/portions.h"
#include "state/mvcc/leases.h"

namespace kvorum::command {

namespace {

// Removes keys that are due, earliest first. All of them share one revision, whose history
// has a limit. So the rest stay for later once the snapshots of strings fill a part.
void expire_due(Keyspace& keys, uint64_t most, uint64_t part_weight_max) {
  if (most == 0) return;
  const auto walk = [&keys](std::optional<std::string_view>, const AddName& add) {
    keys.view().for_each_due(keys.now(),
                             [&](UnixMillis, std::string_view key) { return add(key); });
  };
  handle_in_portions(keys, most, walk, [&](const std::string& key) {
    keys.expire_stored(key);
    return keys.snapshot_bytes() < part_weight_max || !keys.feature_level().has_any_size();
  });
  do_due_work(keys, most);
}

// Whether a batch is the next one of its proposer. The first batch of an incarnation ends the
// previous incarnation.
bool is_next(const storage::AppliedState& state, const BatchIdentity& identity) {
  const storage::Proposer* seen = state.find_proposer(identity.node);
  if (seen != nullptr && identity.incarnation < seen->incarnation) return false;
  const bool same_incarnation = seen != nullptr && identity.incarnation == seen->incarnation;
  return identity.sequence == (same_incarnation ? seen->sequence : 0) + 1;
}

// The maximum size of the replies to commands that change nothing, in a part of an entry. The
// proposer expected less, but values may have grown since. Without a limit, the node's memory
// decides, on which the state does not depend.
uint64_t read_reply_bytes_max(const Keyspace& keys, const ReplyBuffer& replies) {
  constexpr uint64_t kOthers = 16 << 20;
  const uint64_t limit = keys.size_limits().reply_bytes_max;
  return (limit < kNoLimit ? limit : std::min<uint64_t>(limit, replies.bytes_max / 2)) + kOthers;
}

// Lets a write that has added this weight remove about as many abandoned rows as it has written.
void clean_up_after(Keyspace& keys, uint64_t weight) {
  const uint64_t rows = weight / kChangeOverhead;
  if (rows < kSmallElementsMax || !keys.size_limits().writes_remove_rows) return;
  remove_abandoned_rows(keys, rows);
}

// A reply of this size always has room.
constexpr size_t kShortReplyBytes = 1024;

// How much writes can remove and return in each part of an entry but the first.
constexpr uint64_t kReturnedLaterMax = 1 << 20;

// Replaces an incomplete reply that begins at `begin`.
void replace_reply(std::string& bytes, size_t begin, resp::Protocol protocol) {
  bytes.resize(begin);
  resp::ReplyWriter(bytes, protocol)
      .error(
          "UNCERTAIN it was executed, but its reply takes too much of server.max_pending_bytes and "
          "is left out");
}

std::string too_heavy(const Keyspace& keys) {
  return fmt::format(
      "ERR the transaction would write more than {} bytes, {} times "
      "storage.max_value_bytes, so nothing was done: write less at once",
      keys.size_limits().transaction_weight_max, kTransactionValuesMax);
}

std::string level_too_low(const CommandSpec& spec, FeatureLevel needed, const Keyspace& keys) {
  return fmt::format(
      "ERR '{}' needs feature level {}, and the cluster is at {}: upgrade every member first",
      spec.name, needed, keys.feature_level());
}

// No write takes effect at a level at which a member could execute it differently: neither if its
// row says so, nor if it turns out to write rows of a later level.
void run_write_at_level(const CommandSpec& spec, Keyspace& keys, Args args,
                        resp::ReplyWriter& reply) {
  const FeatureLevel level = keys.feature_level();
  const FeatureLevel declared = level_of(spec, args);
  if (!level.allows(declared)) return reply.error(level_too_low(spec, declared, keys));
  if (keys.keys().databases().awaits_repair(keys.database())) {
    return reply.error(errors::kDatabaseInRepair);
  }
  keys.script().is_running = runs_script(spec);
  keys.begin_write();
  std::get<Write>(spec.handler).run(keys, args, reply);
  keys.end_write();
  const FeatureLevel needed = keys.keys().needed_level();
  if (!level.allows(needed)) keys.script().stop_error = level_too_low(spec, needed, keys);
}

// For the scripts of a transaction, and for those of a part of an entry.
uint64_t steps_of_scripts_max(const Keyspace& keys) {
  return 2 * std::max(keys.work_limits().script_steps_max, WorkLimits{}.script_steps_max);
}

constexpr size_t kItemsForLookaheadMin = 3;

// Each abandoned item makes everything before it run again.
constexpr uint32_t kAbandonedInPartMax = 3;

// So scripts that took long are committed before the next item begins.
bool scripts_end_part(Keyspace& keys) {
  constexpr uint64_t kStepsInPartMax = 10'000'000;
  return keys.script().steps > kStepsInPartMax && keys.feature_level().has_any_size();
}

}  // namespace

void apply_configuration(storage::Transaction& transaction,
                         const raft::Configuration& configuration) {
  const FeatureLevel level = transaction.applied_state().configuration->level;
  if (!level.has_legacy_keys_kept() && configuration.level.has_legacy_keys_kept()) {
    KeyStore keys(transaction);
    keys.upgrade();
    keys.save();
  }
  if (!level.has_many_databases() && configuration.level.has_many_databases()) {
    KeyStore keys(transaction);
    keys.allow_high_databases();
    keys.save();
  }
  if (!level.has_caches() && configuration.level.has_caches()) hold_back_eviction(transaction);
  if (!level.has_redis_sizes() && configuration.level.has_redis_sizes())
    recount_caches(transaction);
  transaction.set_configuration(configuration);
}

void ReplyBuffer::clear() {
  executed = true;
  bytes.clear();
  ends.clear();
  element_ends.clear();
  element_changes.clear();
  reached.clear();
  scripts.clear();
  ridden.cut(0);
}

std::string_view ReplyBuffer::reply(size_t item) const {
  const size_t begin = item == 0 ? 0 : ends[item - 1];
  return std::string_view(bytes).substr(begin, ends[item] - begin);
}

resp::Protocol ReplyBuffer::protocol_of(size_t item, size_t command,
                                        resp::Protocol otherwise) const {
  const auto found = command_protocols.find(item);
  return found == command_protocols.end() ? otherwise : found->second.at(command);
}

void ReplyBuffer::cut(const Mark& mark) {
  bytes.resize(mark.bytes);
  ends.resize(mark.items);
  element_ends.resize(mark.elements);
  element_changes.resize(mark.elements);
  reached.resize(mark.reached);
  ridden.cut(mark.riders);
  std::erase_if(scripts, [&mark](const auto& script) { return script.first >= mark.items; });
}

Executor::Tally Executor::committed() {
  abandoned_.clear();
  return std::exchange(tally_, {});
}

Executed Executor::execute(const raft::Entry& entry, storage::Transaction& transaction,
                           EventBatch* events, std::span<const resp::Protocol> protocols,
                           ReplyBuffer* replies) {
  CHECK(entry.kind == raft::EntryKind::kCommands);
  weight_ = 0;
  const storage::AppliedState& state = transaction.applied_state();
  times_.begin_at(state.items_done);
  const std::optional<BatchIdentity> identity = identity_of(entry.data);
  if (state.items_done > 0) {
    CHECK(entry.id.index == state.applied.index.next(), "entry {} was begun, not entry {}",
          state.applied.index.next(), entry.id.index);
  } else if (identity) {
    if (!is_next(state, *identity)) {
      if (replies != nullptr) {
        replies->clear();
        replies->executed = false;
      }
      transaction.set_applied(entry.id, entry.stamp, state.revision);
      return transaction.failed() ? Executed::kFailed : Executed::kDone;
    }
    transaction.set_proposer(
        {identity->node, identity->incarnation, identity->sequence, entry.id.index});
  }
  return run_items(entry, transaction, events, protocols, replies);
}

Executed Executor::run_items(const raft::Entry& entry, storage::Transaction& transaction,
                             EventBatch* events, std::span<const resp::Protocol> protocols,
                             ReplyBuffer* replies) {
  BatchReader reader(entry.data);
  const uint64_t items_done = transaction.applied_state().items_done;
  uint64_t revision = transaction.applied_state().revision;
  const bool has_one_meter = transaction.applied_state().configuration->level.has_one_meter();
  meter_ = has_one_meter ? &one_meter_ : &legacy_meter_;
  Keyspace keys(meter_->begin(transaction, entry.stamp), entry.stamp,
                entry.id.index.value() + items_done, reader.value_bytes_max(), events, history_);
  begin_part(transaction, keys, replies != nullptr);
  keys.set_work_limits(reader.work_limits());
  ReplyBuffer& out = replies != nullptr ? *replies : discarded_;
  if (items_done == 0) out.clear();
  read_bytes_max_ = replies == nullptr ? 0 : out.bytes.size() + read_reply_bytes_max(keys, out);
  write_bytes_max_ = replies == nullptr ? 0 : replies->bytes_max;
  keys.script().reply_bytes_max = write_bytes_max_ / 2;
  // Earlier parts may have returned as much as is allowed. Nodes that were restarted do not know.
  const uint64_t returned_max = keys.size_limits().reply_bytes_max;
  if (items_done > 0 && returned_max < kNoLimit)
    keys.count_returned(returned_max - kReturnedLaterMax);
  size_t item = 0;
  while (item < items_done && reader.next(item_)) ++item;
  const bool plain_keys = has_plain_keys(reader, keys.feature_level());
  bool part = false;
  // The applied state does not say which chains are broken, so no part ends once one is.
  std::set<uint64_t> broken_chains;
  times_.lap();
  for (; reader.next(item_); ++item) {
    part = broken_chains.empty() && ends_part(keys);
    if (part) break;
    run_riders(item, keys, revision, replies);
    if (plain_keys) qualify_keys(table_, item_, qualified_keys_);
    if (item % Lookahead::kItems == 0) look_ahead(reader, keys);
    if (replies == nullptr) out.clear();
    resp::ReplyWriter reply(out.bytes,
                            item < protocols.size() ? protocols[item] : resp::Protocol::kResp2);
    keys.begin(revision + 1, std::holds_alternative<BatchTransaction>(item_));
    keys.script().user = user_with(reader.permissions());
    if (audit_ != nullptr) {
      const raft::NodeId proposer = identity_of(entry.data).value_or(BatchIdentity()).node;
      audit_->begin_item(entry, item, proposer, reader.author(), history_.last());
    }
    const uint64_t chain = reader.chain();
    const bool skipped = chain != 0 && broken_chains.contains(chain);
    const bool runs = !skipped && is_allowed(reader, keys, reply);
    if (runs && !run_item({entry.id.index, item}, keys, reply, replies)) return Executed::kFailed;
    out.ends.push_back(out.bytes.size());
    if (chain != 0 && has_blocked(out.reply(out.items() - 1))) broken_chains.insert(chain);
    if (keys.changed()) {
      ++revision;
      tally_.changes += keys.changes();
      history_.end_revision(keys.last_change());
    }
    if (events != nullptr && replies != nullptr) out.reached.push_back({revision, keys.changed()});
    times_.items.push_back(times_.lap());
  }
  if (!reader.ok()) {
    die("log entry {} holds a batch this version can't read; was it written by a newer one?",
        entry.id.index);
  }
  if (!part) run_riders(item, keys, revision, replies);
  history_.end();
  caches_.end();
  keys.finish();
  meter_->end();
  if (part) {
    transaction.set_partly_applied(item, revision);
  } else {
    transaction.set_applied(entry.id, entry.stamp, revision);
  }
  tally_.expired += keys.expired();
  tally_.evicted += keys.evicted();
  weight_ = keys.weight();
  if (transaction.failed()) return Executed::kFailed;
  return part ? Executed::kPart : Executed::kDone;
}

void Executor::begin_part(storage::Transaction& transaction, Keyspace& keys, bool has_client) {
  history_.set_versioned(read_versioned_keys(transaction));
  caches_.begin(transaction);
  keys.attach(caches_, uses_);
  keys.set_audit(audit_);
  keys.set_sort_bytes(sort_bytes_);
  refused_in_part_ = 0;
  lacked_space_ = false;
  users_version_.reset();
  keys.script().meter = meter_;
  keys.script().messages = collects_messages_ ? &messages_ : nullptr;
  keys.script().trace = has_client ? &trace_ : nullptr;
  if (!has_client) keys.ignore_misses();
}

// After an item that did not fit, the next may not either. Then nothing before it has to run again.
bool Executor::ends_part(Keyspace& keys) const {
  return keys.weight() + keys.snapshot_bytes() >= part_weight_max_ || scripts_end_part(keys) ||
         lacked_space_;
}

// The item's node has checked it, but perhaps against users that have changed since. Batches
// without an identity are the leader's own.
bool Executor::is_allowed(const BatchReader& reader, Keyspace& keys, resp::ReplyWriter& reply) {
  if (!has_commands()) return true;
  if (!users_version_) {
    const bool has_version = reader.has_identity() && keys.feature_level().has_users_versions();
    users_version_ = has_version ? acl::users_version(keys.view()) : 0;
  }
  if (*users_version_ == 0 || users_version_ == reader.users_version()) return true;
  for (const Args args : commands()) row_of(args);  // ends the process if it is unknown
  acl::SecondCheck checked = acl::check_again(keys, table_, reader, commands());
  changed_user_ = std::move(checked.script_user);
  if (changed_user_ != nullptr) keys.script().user = changed_user_.get();
  if (!checked.refusal.empty()) reply.error(checked.refusal);
  return checked.refusal.empty();
}

void Executor::run_riders(size_t item, const Keyspace& keys, uint64_t revision,
                          ReplyBuffer* replies) {
  if (replies == nullptr || replies->riders == nullptr) return;
  rider_runner_.run(*replies->riders, item, keys, revision, replies->script_arguments, times_,
                    replies->ridden);
}

// A null is written even if nobody wants the replies, so this is the same on every node.
bool Executor::has_blocked(std::string_view reply) const {
  const auto* command = std::get_if<BatchCommand>(&item_);
  return command != nullptr && is_null_reply(reply) &&
         is_blocking(row_of(command->args), command->args);
}

void Executor::look_ahead(const BatchReader& reader, Keyspace& keys) {
  if (reader.items() < kItemsForLookaheadMin) return;
  lookahead_.expect_keys(reader, keys);
  const auto* command = std::get_if<BatchCommand>(&item_);
  if (command != nullptr && row_of(command->args).keys.first == 1) {
    lookahead_.expect_members(reader, keys, command->args[1]);
  }
  times_.lap();  // this work was for several items
}

// False: the store's transaction cannot be committed.
bool Executor::run_item(const ItemId& id, Keyspace& keys, resp::ReplyWriter& reply,
                        ReplyBuffer* replies) {
  if (has_commands()) {
    trace_.begin(replies != nullptr && replies->script_arguments,
                 replies != nullptr && !replies->scripts.empty());
    const uint64_t weight_before = keys.weight();
    if (!run_commands(id, keys, reply, replies)) return false;
    clean_up_after(keys, keys.weight() - weight_before);
    if (replies != nullptr && trace_.steps > 0) {
      // The client's node judges the script's next call by this.
      trace_.steps = std::max(trace_.steps, keys.weight() - weight_before);
      replies->scripts.emplace_back(id.second, trace_);
    }
  } else if (auto* due = std::get_if<BatchExpireDue>(&item_)) {
    expire_due(keys, due->most, part_weight_max_);
    history_.trim_more(due->most);
  } else if (auto* policy = std::get_if<BatchHistoryPolicy>(&item_)) {
    history_.set_policy(policy->max_bytes, policy->max_age_ms);
  } else if (auto* grace = std::get_if<BatchGrace>(&item_)) {
    extend_deadlines(keys, grace->prefix, keys.now() + grace->milliseconds);
    if (keys.feature_level().has_etcd()) mvcc::extend_leases(keys, grace->milliseconds);
  } else if (auto* budget = std::get_if<BatchSpaceBudget>(&item_)) {
    meter_->set_limit(budget->limit, budget->spare);
  }
  caches_.settle(keys);
  if (caches_.take_oversized() && stores_values() && !keys.failed()) {
    abandoned_.emplace(id, kValueExceedsCache);
    return false;
  }
  return !keys.failed();
}

// False: the item was abandoned halfway.
bool Executor::run_commands(const ItemId& id, Keyspace& keys, resp::ReplyWriter& reply,
                            ReplyBuffer* replies) {
  if (const auto abandoned = abandoned_.find(id); abandoned != abandoned_.end()) {
    reply.error(abandoned->second);
    if (abandoned->second == kDoesNotFit || abandoned->second == kValueExceedsCache) {
      lacked_space_ = true;
    } else {
      ++refused_in_part_;
      trace_.steps = keys.work_limits().script_steps_max;
    }
    return true;
  }
  const bool exhausted =
      refused_in_part_ >= kAbandonedInPartMax || keys.script().steps > steps_of_scripts_max(keys);
  if (exhausted && has_script()) {
    reply.error("TRYAGAIN other scripts have just taken too long, so nothing was done");
    return true;
  }
  if (caches_.has_cache() && overfills_cache(keys)) {
    reply.error(kCacheIsFull);
    return true;
  }
  std::string error;
  const bool is_judged = meter_ == &legacy_meter_ || !is_only_in_log();
  if (is_judged) meter_->begin_write();
  if (const auto* command = std::get_if<BatchCommand>(&item_)) {
    run_command(keys, command->args, reply.buffer(), reply.protocol(), replies != nullptr);
    error.swap(keys.script().stop_error);
  } else {
    error = run_transaction(id.second, keys, std::get<BatchTransaction>(item_), reply, replies);
  }
  if (meter_->stopped() || (error.empty() && is_judged && !meter_->end_write(keys))) {
    error = kDoesNotFit;
  }
  // Once the store has failed, commands no longer see what they see on other nodes.
  if (!error.empty() && !meter_->store_failed()) abandoned_.emplace(id, error);
  return error.empty();
}

const acl::User* Executor::user_with(std::string_view permissions) {
  if (permissions.empty()) return nullptr;
  if (permissions != permissions_) {
    permissions_ = permissions;
    user_ = std::make_shared<const acl::User>(acl::decode_user(permissions));
  }
  return user_.get();
}

bool Executor::has_commands() const {
  return std::holds_alternative<BatchCommand>(item_) ||
         std::holds_alternative<BatchTransaction>(item_);
}

std::span<const std::vector<std::string_view>> Executor::commands() const {
  if (const auto* command = std::get_if<BatchCommand>(&item_)) return {&command->args, 1};
  if (const auto* all = std::get_if<BatchTransaction>(&item_)) return all->commands;
  return {};
}

// What only nodes log, such as the users, has limits of its own. So whoever fills the disks can
// still be locked out.
bool Executor::is_only_in_log() const {
  return std::ranges::all_of(commands(),
                             [this](Args args) { return has_flag(row_of(args), kFlagOnlyInLog); });
}

bool Executor::has_script() const {
  return std::ranges::any_of(commands(), [this](Args args) { return runs_script(row_of(args)); });
}

// Other writes, such as EXPIRE, are not to blame for the size of a value.
bool Executor::stores_values() const {
  return std::ranges::any_of(commands(), [this](Args args) {
    const CommandSpec& spec = row_of(args);
    return has_flag(spec, kFlagDenyOom | kFlagMovesValues) || runs_script(spec);
  });
}

bool Executor::overfills_cache(Keyspace& keys) const {
  return std::ranges::any_of(
      commands(), [&](Args args) { return adds_to_full_cache(keys, row_of(args), args); });
}

// Without `reads`, commands that only read are skipped. The state does not depend on them. The
// reply of a write that has changed something may be all that is left of a value, so it is kept,
// and takes no room from reads. False: the reply is left out.
bool Executor::run_command(Keyspace& keys, Args args, std::string& out, resp::Protocol protocol,
                           bool reads) {
  const CommandSpec& spec = row_of(args);
  keys.select(split_key(args[0]).database);
  const auto* write = std::get_if<Write>(&spec.handler);
  const bool wanted = read_bytes_max_ > 0;
  const size_t begin = out.size();
  const size_t read_max = wanted ? std::max(read_bytes_max_, begin + kShortReplyBytes) : 0;
  resp::ReplyWriter reply(out, protocol,
                          write != nullptr ? std::max(read_max, write_bytes_max_) : read_max);
  const auto effects = [&keys] { return keys.weight() + keys.changes() + keys.returned_bytes(); };
  const uint64_t effects_before = effects();
  if (write != nullptr) {
    if (audit_ != nullptr) audit_->begin_command(spec.name == "users" ? "acl" : spec.name);
    meter_->begin_command(spec, false);
    run_write_at_level(spec, keys, args, reply);
    if (!keys.changed() && effects() != effects_before && is_public(spec)) {
      ++tally_.changes;
    }
    if (has_flag(spec, kFlagChangesShared)) {
      shared_changed_ = true;
      users_version_.reset();
      history_.set_versioned(read_versioned_keys(keys.view()));
    }
  } else if (reads) {
    run_read(std::get<Read>(spec.handler), keys, args, reply);
  } else {
    reply.leave_out();
  }
  if (!wanted) return false;
  const bool changed = effects() != effects_before;
  if (reply.incomplete() || (!changed && out.size() > read_max)) {
    replace_reply(out, begin, protocol);
    return false;
  }
  if (changed) read_bytes_max_ += out.size() - begin;
  return true;
}

// As in Redis, a command that fails does not stop the ones after it. Returns an error if the
// transaction has exceeded a limit, and was abandoned halfway.
std::string Executor::run_transaction(size_t item, Keyspace& keys,
                                      const BatchTransaction& transaction, resp::ReplyWriter& reply,
                                      ReplyBuffer* replies) {
  const bool keyless = has_keyless_write(transaction);
  if (!are_unchanged(keys, transaction.watches) ||
      (keyless && !conditions_hold(keys, transaction))) {
    reply.null_array();
    return {};
  }
  if (keyless) note_keys_of(keys, transaction);
  reply.array(transaction.commands.size());
  const uint64_t weight_max = keys.weight() + keys.size_limits().transaction_weight_max;
  const uint64_t steps_max = keys.script().steps + steps_of_scripts_max(keys);
  keys.allow(keys.size_limits().transaction_steps_max);
  // After a reply that did not fit, further reads are skipped.
  bool reads = replies != nullptr;
  Monotonic began = times_.now();
  for (size_t i = 0; i < transaction.commands.size(); ++i) {
    const resp::Protocol protocol =
        replies == nullptr ? reply.protocol() : replies->protocol_of(item, i, reply.protocol());
    reads &= run_command(keys, transaction.commands[i], reply.buffer(), protocol, reads);
    const Monotonic ended = times_.now();
    times_.in_transactions.push_back({item, i, ended - std::exchange(began, ended)});
    if (meter_->stopped()) return std::string(kDoesNotFit);
    if (!keys.script().stop_error.empty()) return keys.script().stop_error;
    if (keys.weight() > weight_max) return too_heavy(keys);
    if (keys.script().steps > steps_max) {
      return "ERR the scripts of the transaction take too long, so nothing was done: do less at "
             "once, or raise scripts.max_steps";
    }
    if (replies == nullptr) continue;
    replies->element_ends.push_back(replies->bytes.size());
    replies->element_changes.push_back(keys.changes());
  }
  return {};
}

bool Executor::has_keyless_write(const BatchTransaction& transaction) const {
  return std::ranges::any_of(transaction.commands, [this](Args args) {
    const CommandSpec& spec = row_of(args);
    return has_flag(spec, kFlagWrite) && spec.keys.first == 0;
  });
}

bool Executor::conditions_hold(Keyspace& keys, const BatchTransaction& transaction) const {
  return std::ranges::all_of(transaction.commands, [&](Args args) {
    const auto* write = std::get_if<Write>(&row_of(args).handler);
    if (write == nullptr || write->holds == nullptr) return true;
    keys.select(split_key(args[0]).database);
    return write->holds(keys, args);
  });
}

// Needed only if one of the commands removes all keys at once.
void Executor::note_keys_of(Keyspace& keys, const BatchTransaction& transaction) {
  for (const std::vector<std::string_view>& args : transaction.commands) {
    for (std::string_view key : keys_of(row_of(args), args)) keys.note_created(key);
  }
}

// Skipping a command that other nodes execute would make this node's state diverge.
const CommandSpec& Executor::row_of(Args args) const {
  const CommandSpec* spec = find_loggable(table_, args);
  if (spec == nullptr) {
    die("the log holds a command this version can't execute ('{}'); was it written by a newer one?",
        args.empty() ? std::string_view() : args[0].substr(0, 64));
  }
  return *spec;
}

}  // namespace kvorum::command
