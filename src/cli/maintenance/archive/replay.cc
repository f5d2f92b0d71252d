#include "cli/maintenance/archive/replay.h"

#include <algorithm>
#include <memory>
#include <set>

#include "base/time_text.h"
#include "cli/deadline.h"
#include "cli/subcommands.h"
#include "replica/entry_execution.h"
#include "server/commands/command_rows.h"

namespace kvorum::maintenance::archive {
namespace {

using command::Executed;

constexpr cli::Millis kReplayProgressPeriod{2000};
// Nobody reads the replies, and the state does not depend on them.
constexpr size_t kProbeReplyBytes = 1 << 20;

command::CommandTable table_of_node() {
  command::CommandTable table;
  server::add_all_rows(table);
  return table;
}

class Replayer {
 public:
  Replayer(Route& route, storage::Store& store, const EventSink& sink)
      : route_(route),
        goal_(route.goal()),
        store_(store),
        sink_(sink),
        writer_(store.new_writer()),
        events_(sink ? nullptr : &no_keys_) {}

  Status run() {
    reached_ = by_event() && store_.applied_state().revision >= goal_.id.revision;
    const auto entry = std::make_shared<raft::Entry>();
    const raft::EntryPtr entries[] = {entry};
    for (cli::Deadline told = cli::now(); !reached_;) {
      const Result<std::optional<ArchivedEntry>> next = route_.next();
      if (!next) return route_.refusal(next.error(), store_.applied_state().history.last);
      if (!*next) break;
      entry->id = (*next)->id;
      entry->kind = (*next)->kind;
      entry->stamp = (*next)->stamp;
      entry->data = (*next)->data;
      Status executed = replica::check_executable(table_, entries);
      if (executed) executed = execute(*entry);
      if (!executed) return executed;
      if (cli::now() - told < kReplayProgressPeriod) continue;
      told = cli::now();
      cli::report(fmt::format("replaying the log: {} % done, at {}",
                              route_.percent(store_.applied_state()), time_text(entry->stamp)));
    }
    return ok();
  }

 private:
  bool by_event() const { return goal_.kind == Moment::Kind::kEvent; }

  Status execute(raft::Entry& entry) {
    while (true) {
      events_.clear();
      storage::Transaction& transaction = writer_->begin();
      const Executed executed =
          may_reach_goal(entry, transaction.applied_state())
              ? probe(entry, transaction)
              : replica::execute_entry(executor_, entry, transaction, sink_ ? &events_ : nullptr);
      if (executed == Executed::kFailed) transaction.rollback();
      if (executed == Executed::kFailed || !transaction.commit()) {
        executor_.rolled_back();
        continue;
      }
      executor_.committed();
      executor_.take_messages();
      if (Status taken = sink_ ? sink_(entry.stamp, events_) : ok(); !taken) return taken;
      if (events_.overflowed()) events_ = command::EventBatch(sink_ ? nullptr : &no_keys_);
      if (executed == Executed::kDone) return ok();
    }
  }

  // Each item makes at most one revision.
  bool may_reach_goal(const raft::Entry& entry, const storage::AppliedState& state) const {
    return by_event() && !reached_ && entry.kind == raft::EntryKind::kCommands &&
           state.revision + command::BatchReader(entry.data).items() >= goal_.id.revision;
  }

  // Executes the next part of the entry. If one of its items makes the goal's revision, the items
  // beyond the goal are withdrawn from the entry, and the part fails so that it is executed again.
  // An item never depends on later ones, so the rest has the same results.
  Executed probe(raft::Entry& entry, storage::Transaction& transaction) {
    const size_t first = transaction.applied_state().items_done;
    command::ReplyBuffer replies;
    replies.bytes_max = kProbeReplyBytes;
    const Executed executed = executor_.execute(entry, transaction, &events_, {}, &replies);
    const auto goal =
        std::ranges::find(replies.reached, goal_.id.revision, &command::ReachedRevision::revision);
    if (executed == Executed::kFailed || goal == replies.reached.end()) return executed;
    const size_t maker = first + static_cast<size_t>(goal - replies.reached.begin());
    const size_t items = command::BatchReader(entry.data).items();
    std::set<size_t> beyond;
    for (size_t item = goal_.before ? maker : maker + 1; item < items; ++item) beyond.insert(item);
    command::withdraw_items(entry.data, beyond);
    reached_ = true;
    return Executed::kFailed;
  }

  Route& route_;
  const Moment& goal_;
  storage::Store& store_;
  const EventSink& sink_;
  const command::CommandTable table_ = table_of_node();
  command::Executor executor_{table_};
  const std::unique_ptr<storage::Writer> writer_;
  const command::KeyInterest no_keys_;
  command::EventBatch events_;
  bool reached_ = false;  // the current entry is the last
};

}  // namespace

Status replay(Route& route, storage::Store& store, const EventSink& sink) {
  return Replayer(route, store, sink).run();
}

}  // namespace kvorum::maintenance::archive
