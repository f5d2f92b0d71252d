#include "replica/applier.h"

#include <algorithm>
#include <iterator>

#include "base/check.h"
#include "base/logger.h"
#include "command/acl/user_versions.h"
#include "command/brief.h"
#include "raft/configuration.h"
#include "replica/entry_execution.h"
#include "replica/log_writer.h"
#include "replica/raft_stage.h"
#include "replica/slow_writes.h"
#include "replica/snapshotter.h"
#include "replica/space_reclaimer.h"
#include "state/audit_recorder.h"
#include "state/collection/due_work.h"
#include "state/mvcc/rows.h"

namespace kvorum::replica {

namespace {

// A transaction takes entries until they and their changes reach this size.
constexpr uint64_t kTransactionBytes = 64 << 10;
// The limit if clients of this node are waiting: they can read, and send more requests, while the
// rest is executed.
constexpr uint64_t kAwaitedBytes = 16 << 10;
constexpr int64_t kQuickEntryNs = 10'000'000;
constexpr int64_t kPaceFading = 8;

void publish_history(NodeState& state, const storage::HistoryState& history) {
  state.history_max_bytes.store(history.max_bytes, std::memory_order_relaxed);
  state.history_bytes.store(history.bytes, std::memory_order_relaxed);
  state.history_floor_revision.store(history.floor.revision, std::memory_order_relaxed);
  state.history_floor_change.store(history.floor.change, std::memory_order_relaxed);
  state.history_last_revision.store(history.last.revision, std::memory_order_relaxed);
  state.history_last_change.store(history.last.change, std::memory_order_relaxed);
}

template <class Value>
Value read_until_it_succeeds(storage::Writer& writer, Value (*read)(storage::View&)) {
  for (;;) {
    storage::Transaction& transaction = writer.begin();
    Value value = read(transaction);
    const bool failed = transaction.failed();
    transaction.rollback();
    if (!failed) return value;
  }
}

bool is_check(const raft::Entry& entry) {
  return entry.kind == raft::EntryKind::kCommands && command::check_of(entry.data).has_value();
}

}  // namespace

Applier::Applier(storage::Store& store, const command::CommandTable& table, const Clock& clock,
                 NodeState& state, ClientGateway& clients, Waker& waker, uint64_t part_weight_max)
    : store_(store),
      table_(table),
      clock_(clock),
      state_(state),
      clients_(clients),
      writer_(store.new_writer()),
      executor_(table, part_weight_max),
      // Committed entries are already in memory, and the core limits their size.
      mailbox_(kUnboundedMailbox, waker),
      waker_(waker) {
  executor_.set_key_uses(state.key_uses);
  executor_.times().measure_with(clock);
  executor_.ask_for_memory([this] { return headroom_.allows_more(); });
}

void Applier::attach(RaftStage& raft, LogWriter& log_writer, Snapshotter& snapshotter) {
  raft_ = &raft;
  log_writer_ = &log_writer;
  snapshotter_ = &snapshotter;
}

void Applier::post_install(Snapshot snapshot, Completion done) {
  post(Install{std::move(snapshot), std::move(done)});
}

void Applier::post_rebuild(Snapshot snapshot, Completion done) {
  post(Install{std::move(snapshot), std::move(done), true});
}

void Applier::post_apply(std::vector<CommittedEntry> entries) {
  post(std::move(entries));
}

bool Applier::is_brief(const Message& message) {
  const auto* entries = std::get_if<std::vector<CommittedEntry>>(&message);
  if (entries == nullptr) return !std::holds_alternative<Install>(message);
  return std::ranges::all_of(
      *entries, [](const CommittedEntry& each) { return each.origin && each.origin->brief; });
}

void Applier::post(Message message) {
  if (!is_brief(message)) lengthy_.fetch_add(1);
  if (std::holds_alternative<Install>(message)) installs_.fetch_add(1);
  mailbox_.post(std::move(message));
}

bool Applier::drain() {
  if (inbox_.empty() && !mailbox_.drain(inbox_)) return false;
  handle_inbox();
  return true;
}

// Decides after it has taken the messages, because more may arrive at any moment.
bool Applier::drain_briefly() {
  if (inbox_.empty() && !mailbox_.drain(inbox_)) return false;
  if (lengthy_.load() > 0) {
    waker_.wake();
  } else {
    handle_inbox();
  }
  return true;
}

void Applier::handle_inbox() {
  const auto lengthy = static_cast<int>(std::ranges::count(inbox_, false, is_brief));
  is_inbox_lengthy_ = lengthy > 0;
  state_.executing.begin();
  std::optional<CommittedEntry> proposed;
  bool is_overdue = false;
  for (Message& message : inbox_) {
    if (auto* posted = std::get_if<std::vector<CommittedEntry>>(&message)) {
      std::move(posted->begin(), posted->end(), std::back_inserter(entries_));
    } else if (auto* next = std::get_if<Proposed>(&message)) {
      proposed = std::move(next->entry);
    } else if (std::holds_alternative<Overdue>(message)) {
      is_overdue = true;
    } else {
      apply(entries_);
      abort_speculation();
      install(std::get<Install>(message));
      installs_.fetch_sub(1);
    }
  }
  inbox_.clear();
  apply(entries_);
  if (is_overdue) abort_speculation();
  if (proposed && may_speculate(*proposed)) speculate(*std::move(proposed));
  state_.executing.end();
  lengthy_.fetch_sub(lengthy);
}

// Empties `entries`, except for those that have given way to a snapshot, which may still fail.
void Applier::apply(std::vector<CommittedEntry>& entries) {
  if (state_.rebuild_from.load(std::memory_order_relaxed) != 0) return skip(entries);
  if (!entries.empty() && note_commit_) note_commit_(entries.back().entry->id);
  if (!entries.empty()) settle_speculation(entries.front().entry->id);
  // Do not execute entries that a snapshot contains, or that were executed speculatively.
  const raft::Index applied(state_.applied_index.load(std::memory_order_relaxed));
  std::erase_if(entries, [applied](const CommittedEntry& committed) {
    return committed.entry->id.index <= applied;
  });
  Chunk rest(entries);
  while (!rest.empty() && !state_.loading.abandoned()) {
    const size_t count = apply_some(rest);
    if (count == 0) break;
    const raft::Entry& last = *rest[count - 1].entry;
    if (is_check(last)) begin_check(last);
    rest = rest.subspan(count);
  }
  entries.erase(entries.begin(), entries.end() - std::ssize(rest));
}

// A wrong state must not be changed any further. After a snapshot has replaced it, these entries
// are executed from the log. Once they are no longer reported, the core soon takes no more.
void Applier::skip(std::vector<CommittedEntry>& entries) {
  if (!entries.empty() && state_.wal_appended_bytes.load() < state_.rebuild_log_bytes.load()) {
    raft_->post(RaftStage::Applied{entries.back().entry->id, {}, {}});
  } else if (!entries.empty() && !std::exchange(skipped_enough_, true)) {
    log_warning("this node logs no more until it is rebuilt, so writes need a majority without it");
  }
  entries.clear();
}

// If this member does not take part, it is asked again. Nobody waits for more than one check at a
// time, but a member that catches up finds many, and each would hold a session of the store.
void Applier::begin_check(const raft::Entry& entry) {
  if (snapshotter_->busy()) return raft_->post(RaftStage::Checked{entry.id.index, 0, {}, true});
  if (checks_.load() > 0 || state_.scrub.damaged.load()) return;
  const command::BatchCheck check = *command::check_of(entry.data);
  std::unique_ptr<storage::Reader> reader = store_.new_long_reader();
  storage::View& view = reader->begin();
  checks_.fetch_add(1);
  snapshotter_->post_check(
      {entry.id.index, std::string(check.from), check.bytes_max, std::move(reader), &view, [this] {
         checks_.fetch_sub(1);
         checks_.notify_all();
       }});
}

// The order matters if there is a crash: the store must hold the snapshot durably before the log
// drops the entries that led to the old state.
void Applier::install(Install& request) {
  Snapshot& snapshot = request.snapshot;
  // A check holds a view open, and the store can't be replaced until the view is closed.
  for (int open = checks_.load(); open != 0; open = checks_.load()) checks_.wait(open);
  show_up_to(snapshot.meta.last.index);
  Result<storage::AppliedState> replaced = store_.replace(snapshot.folder);
  if (request.keeps_log) {
    return request.done(replaced ? ok() : Status(tl::unexpected(replaced.error())));
  }
  if (!replaced) {
    return raft_->post(RaftStage::NotInstalled{replaced.error().message, std::move(request.done)});
  }
  CHECK(replaced->applied == snapshot.meta.last, "the snapshot is not what it was said to be");
  Published after = read_until_it_succeeds(*writer_, published_of);
  if (command::AuditRecorder* audit = executor_.audit()) {
    audit->jumped({after.index.value(), after.items_done}, clock_.wall_ms(), after.history.last,
                  "this node has received a snapshot");
  }
  log_writer_->post_reset(snapshot.meta.last);
  state_.shared_version.fetch_add(1);
  publish(after);
  state_.checkpoint_index.store(after.index.value(), std::memory_order_relaxed);
  clients_.events_skipped();
  raft_->post(RaftStage::Installed{std::move(snapshot.meta), std::move(after.proposers),
                                   std::move(request.done), stored_terms()});
  clients_.applied_moved(after.index);
}

// Executes the first entry, and as many of the next ones as fit into its transaction. Returns how
// many, which is 0 only if the first has given way (Headroom::wait).
size_t Applier::apply_some(Chunk entries) {
  const bool replays = is_recovered(entries.front());
  if (replays) {
    const auto recovered = [this](const CommittedEntry& each) { return is_recovered(each); };
    entries = Chunk(entries.begin(), std::ranges::partition_point(entries, recovered));
  }
  Round round = begin_round(replays);
  size_t done = 0;
  for (bool part = true; part;) {
    if (state_.short_of_disk()) {
      if (const auto index = checkpoint_while_it_fits(store_, state_))
        log_writer_->post_compact(*index);
    }
    const Mark before = mark(round.live.events);
    const std::optional<Attempt> attempted = attempt(entries.subspan(done), round);
    if (!attempted) {
      take_back(before, round.live.events);
      if (headroom_.wait(installs_)) continue;
      clients_.events_skipped();  // those of its earlier parts
      return 0;
    }
    done += attempted->entries;
    part = attempted->part;
  }
  end_round(std::move(round), entries[done - 1].entry->id);
  return done;
}

Applier::Round Applier::begin_round(bool replays) {
  // Read this before anything is executed: a change proposed after a subscription was confirmed is
  // in a later entry.
  const uint64_t listeners = state_.interest.version();
  // An event that is dropped too early makes all listeners read the round from the history, which
  // may lack its values or its events. So events are dropped only when the round ends.
  const bool wanted = state_.interest.any() || (!replays && !records_all());
  const auto notifies = [replays](const std::atomic<bool>& option) {
    return !replays && option.load(std::memory_order_relaxed);
  };
  LiveEvents live(&state_.interest,
                  {.misses = notifies(state_.notifies_misses),
                   .new_keys = notifies(state_.notifies_new_keys),
                   .replaced_values = notifies(state_.notifies_replaced),
                   .hash_fields = notifies(state_.notifies_fields)},
                  event_bytes_max_);
  if (wanted && !replays) live.events.keep_all();
  live.after = state_.revision.load(std::memory_order_relaxed);
  outcomes_.clear();
  slow_.clear();
  executor_.collect_messages(!replays);
  began_ = clock_.monotonic();
  return {listeners, wanted, replays, std::move(live)};
}

void Applier::end_round(Round round, raft::EntryId last) {
  LiveEvents& live = round.live;
  const bool wanted = round.wants_events;
  live.through = state_.revision.load(std::memory_order_relaxed);
  live.last = executed_.history.last;
  // Clients that subscribed in the meantime may have read the state before these changes.
  const bool unheard =
      state_.interest.version() != round.listeners && (!wanted || live.events.may_lack_wanted());
  if (unheard || live.events.overflowed()) {
    clients_.events_skipped();
    live = LiveEvents();
  }
  state_.interest.any() ? live.events.drop_unwanted() : live.events.clear();
  hand_out(std::move(live));
  raft_->post(RaftStage::Applied{last, std::move(executed_.proposers), executed_.history});
}

Applier::Mark Applier::mark(const command::EventBatch& events) const {
  return {events.size(), outcomes_.size(), slow_.size(), begun_.replies.mark()};
}

void Applier::take_back(const Mark& mark, command::EventBatch& events) {
  executor_.rolled_back();
  executor_.times().begin_at(0);  // they may be those of a later entry than the one that resumes
  if (command::AuditRecorder* audit = executor_.audit()) audit->rolled_back();
  events.cut(mark.events);
  // The first of these may have been started in an earlier transaction.
  if (outcomes_.size() > mark.outcomes) begun_ = std::move(outcomes_[mark.outcomes].second);
  outcomes_.erase(outcomes_.begin() + static_cast<ptrdiff_t>(mark.outcomes), outcomes_.end());
  slow_.erase(slow_.begin() + static_cast<ptrdiff_t>(mark.slow), slow_.end());
  begun_.replies.cut(mark.begun);
  begun_.slow.clear();
}

std::optional<Applier::Attempt> Applier::attempt(Chunk entries, Round& round) {
  const bool brief =
      writer_->prefers_brief() && !state_.short_of_disk() && is_briefly_executed(entries.front());
  storage::Transaction& transaction = brief ? writer_->begin_brief() : writer_->begin();
  const std::optional<Attempt> done = execute_some(entries, transaction, round, brief);
  if (!done) transaction.rollback();
  return done && commit(transaction, round, done->part) ? done : std::nullopt;
}

std::optional<Applier::Attempt> Applier::execute_some(Chunk entries,
                                                      storage::Transaction& transaction,
                                                      Round& round, bool brief) {
  using command::Executed;
  command::EventBatch* const events = round.wants_events ? &round.live.events : nullptr;
  headroom_.begin(is_inbox_lengthy_ && !brief && !speculation_);
  Attempt done;
  uint64_t bytes_max = kTransactionBytes;
  for (uint64_t bytes = 0; done.entries < entries.size() && bytes < bytes_max;) {
    CommittedEntry& committed = entries[done.entries];
    if (done.entries > 0 &&
        (needs_own_transaction(committed) || (brief && !is_briefly_executed(committed)))) {
      break;
    }
    if (committed.origin) bytes_max = kAwaitedBytes;
    const raft::EntryId id = committed.entry->id;
    const raft::EntryId before = transaction.applied_state().applied;
    CHECK(id.index == before.index.next() && id.term >= before.term,
          "entry {} of term {} follows entry {} of term {}", id.index, id.term, before.index,
          before.term);
    const Executed executed = execute(committed, transaction, events);
    if (executed == Executed::kFailed) return std::nullopt;
    done.part = executed == Executed::kPart;
    if (done.part) break;
    bytes += committed.entry->bytes() + executor_.weight() + begun_.replies.bytes.size() +
             begun_.replies.ridden.bytes.size();
    finish(committed);
    ++done.entries;
    // A check is about the state directly after its entry.
    if (is_check(*committed.entry)) break;
  }
  executed_ = published_of(transaction);
  return done;
}

bool Applier::commit(storage::Transaction& transaction, const Round& round, bool part) {
  CHECK(executed_.revision >= state_.revision.load(), "the revision falls");
  CHECK(executed_.stamp >= state_.applied_stamp.load(), "the time of the state falls");
  CHECK(executed_.feature_level.allows(state_.feature_level.load()), "the feature level falls");
  show_up_to(part ? executed_.index.next() : executed_.index);
  if (round.replays) state_.loading.note_replayed(executed_.revision);
  if (!transaction.commit()) return false;
  headroom_.committed();
  if (command::AuditRecorder* audit = executor_.audit()) {
    audit->committed({executed_.index.value(), executed_.items_done});
  }
  if (executor_.take_shared_changed()) state_.shared_version.fetch_add(1);
  publish(executed_);
  if (auto messages = executor_.take_messages(); !messages.empty()) {
    clients_.published(std::move(messages));
  }
  return true;
}

// The term tells it from an entry that a later leader has put in its place.
bool Applier::is_recovered(const CommittedEntry& committed) const {
  const raft::EntryId id = committed.entry->id;
  return id.index <= last_recovered_.index && id.term <= last_recovered_.term;
}

// If an entry takes long, reads can only go on once this node has committed all entries before it,
// since another member may have (ReadPolls).
bool Applier::needs_own_transaction(const CommittedEntry& committed) const {
  return !(committed.origin && committed.origin->brief) && !state_.loading.active() &&
         state_.has_peers.load(std::memory_order_relaxed);
}

// It takes little time, and is never rolled back. Any write may be at earlier levels, or if
// the space budget is low.
bool Applier::is_briefly_executed(const CommittedEntry& committed) const {
  const std::string_view data = committed.entry->data;
  const std::optional<command::SpaceBudget> budget = state_.space.budget();
  return state_.space.used() &&
         state_.feature_level.load(std::memory_order_relaxed).has_all_rows() &&
         committed.entry->kind == raft::EntryKind::kCommands &&
         (committed.origin ? committed.origin->brief : command::is_brief_batch(table_, data)) &&
         (!budget || command::brief_batch_fits(data, budget->room()));
}

void Applier::show_up_to(raft::Index index) {
  if (index.value() > state_.visible_index.load(std::memory_order_relaxed)) {
    state_.visible_index.store(index.value());
  }
}

bool Applier::records_all() const {
  return state_.history_max_bytes.load(std::memory_order_relaxed) > 0 &&
         !state_.has_cache.load(std::memory_order_relaxed);
}

TermHistory Applier::stored_terms() {
  return read_until_it_succeeds(*writer_, TermHistory::read);
}

command::Executed Applier::execute(const CommittedEntry& committed,
                                   storage::Transaction& transaction, command::EventBatch* events) {
  const raft::Entry& entry = *committed.entry;
  if (entry.kind != raft::EntryKind::kCommands || !committed.origin) {
    return execute_entry(executor_, entry, transaction, events);
  }
  record_term(transaction, entry);
  begun_.batch = committed.origin->batch;
  begun_.replies.command_protocols = committed.origin->command_protocols;
  begun_.replies.script_arguments = committed.origin->script_arguments;
  begun_.replies.riders = committed.origin->riders;
  begun_.replies.bytes_max = committed.origin->reply_bytes_max;
  return executor_.execute(entry, transaction, events, committed.origin->protocols,
                           &begun_.replies);
}

// Called when the entry's outcome is known.
void Applier::finish(CommittedEntry& committed) {
  const Monotonic ended = clock_.monotonic();
  const Monotonic elapsed = ended - std::exchange(began_, ended);
  state_.apply_times.note(elapsed);
  note_pace(elapsed);
  if (committed.origin && committed.entry->kind == raft::EntryKind::kCommands &&
      begun_.replies.executed) {
    begun_.elapsed = executor_.times().items;
    outcomes_.emplace_back(&*committed.origin, std::exchange(begun_, {}));
  } else {
    committed.origin.reset();
  }
  if (elapsed.count() >= state_.slow_command_ns.load(std::memory_order_relaxed)) {
    note_slow(committed);
  }
}

void Applier::note_pace(Monotonic elapsed) {
  const int64_t slowest = slowest_ns_.load(std::memory_order_relaxed);
  slowest_ns_.store(std::max<int64_t>(elapsed.count(), slowest - slowest / kPaceFading),
                    std::memory_order_relaxed);
}

bool Applier::quick() const {
  // If the disk is nearly full, an entry may have to wait for a checkpoint.
  return lengthy_.load() == 0 && slowest_ns_.load(std::memory_order_relaxed) <= kQuickEntryNs &&
         !state_.short_of_disk() && !store_.is_behind();
}

void Applier::note_slow(const CommittedEntry& committed) {
  const Monotonic threshold(state_.slow_command_ns.load(std::memory_order_relaxed));
  std::vector<SlowWrite> writes =
      slow_writes(*committed.entry, table_, clock_.wall_ms(), executor_.times(), threshold);
  if (committed.origin) {
    outcomes_.back().second.slow = std::move(writes);
  } else {
    for (SlowWrite& write : writes) slow_.push_back(std::move(write.note));
  }
}

Applier::Published Applier::published_of(storage::View& view) {
  const storage::AppliedState& state = view.applied_state();
  const FeatureLevel level = state.configuration->level;
  const auto etcd = level.has_etcd() ? command::mvcc::State::read(view) : command::mvcc::State();
  return {.index = state.applied.index,
          .stamp = state.stamp,
          .revision = state.revision,
          .etcd_revision = etcd.revision,
          .etcd_bytes = etcd.bytes,
          .key_count = state.key_count,
          .expiring_count = state.expiring_count,
          .first_deadline = command::first_due(view),
          .proposers = state.proposers,
          .history = state.history,
          .feature_level = level,
          .items_done = state.items_done,
          .users_version = level.has_users_versions() ? command::acl::users_version(view) : 0,
          .budget = command::read_space_budget(view),
          .caches = command::Caches::read(view)};
}

void Applier::publish(const Published& after) {
  publish_history(state_, after.history);
  state_.applied_stamp.store(after.stamp, std::memory_order_relaxed);
  state_.revision.store(after.revision, std::memory_order_release);
  state_.etcd_bytes.store(after.etcd_bytes, std::memory_order_relaxed);
  state_.key_count.store(after.key_count, std::memory_order_relaxed);
  state_.expiring_count.store(after.expiring_count, std::memory_order_relaxed);
  const command::Executor::Tally tally = executor_.committed();
  state_.changes.fetch_add(tally.changes, std::memory_order_relaxed);
  state_.expired_keys.fetch_add(tally.expired, std::memory_order_relaxed);
  state_.evicted_keys.fetch_add(tally.evicted, std::memory_order_relaxed);
  const command::Caches& caches = after.caches;
  state_.has_cache.store(caches.rules.has_cache(), std::memory_order_relaxed);
  state_.caches_need_maintenance.store(caches.needs_maintenance(), std::memory_order_relaxed);
  state_.key_uses.follow(caches.rules, caches.keys_with_policy(after.key_count), after.stamp);
  state_.first_deadline.store(after.first_deadline, std::memory_order_relaxed);
  state_.feature_level.store(after.feature_level, std::memory_order_relaxed);
  state_.users.applied_version.store(after.users_version, std::memory_order_relaxed);
  state_.space.publish(after.budget);
  state_.applied_index.store(after.index.value());
  state_.etcd_revision.store(after.etcd_revision);
  // Last, so that a thread that sees this change takes a new view.
  if (state_.joining() && raft::find_member(store_.applied_state().configuration->members,
                                            raft::NodeId(state_.joining_id.load())) != nullptr) {
    state_.joining_id.store(0);
  }
}

void Applier::hand_out(LiveEvents live) {
  // A batch may have passed its deadline while the disk hung.
  std::erase_if(outcomes_, [](const auto& each) { return !each.first->claim_answer(); });
  const bool seen = !live.events.empty();
  if (seen) live.posted_at = clock_.monotonic();
  const bool moved = live.through > live.after && state_.interest.any();
  std::shared_ptr<const LiveEvents> events;
  if (seen || moved) events = std::make_shared<const LiveEvents>(std::move(live));
  if (seen) {
    for (const auto& [origin, outcome] : outcomes_) {
      clients_.batch_executed(origin->loop, outcome.batch, outcome.replies.reached);
    }
    clients_.events(events);
  }
  for (SlowNote& note : slow_) clients_.slow(std::move(note));
  for (auto& [origin, outcome] : outcomes_) clients_.batch_done(origin->loop, std::move(outcome));
  // A new revision without any events is not worth waking a loop for, so it is reported last.
  if (moved && !seen) clients_.events(std::move(events));
  clients_.applied_moved(raft::Index(state_.applied_index.load(std::memory_order_relaxed)));
}

}  // namespace kvorum::replica
