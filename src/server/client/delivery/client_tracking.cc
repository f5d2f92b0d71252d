#include "server/client/delivery/client_tracking.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/splitmix64.h"
#include "command/table.h"
#include "net/connection.h"
#include "resp/reply_writer.h"
#include "server/client/delivery/subscribers.h"
#include "server/client/loops.h"
#include "server/writes/write_batcher.h"
#include "state/key_store.h"

namespace kvorum::server {

namespace {

constexpr std::string_view kChannel = "__redis__:invalidate";

// Keys are evicted in steps, because there may be far too many after the limit was lowered.
constexpr size_t kEvictionsMax = 100;

// Changed keys that take more memory are broadcast before the turn ends.
constexpr size_t kBroadcastBytesMax = 4 << 20;

// Limits the own revisions whose changes have not passed yet. Beyond it, the writers of the oldest
// ones are forgotten.
constexpr size_t kOwnRevisionsMax = 100'000;

// Whether the reply to a transaction is being assembled. An invalidation may concern a part of it,
// so it must be sent after the reply.
bool assembles_reply(const Session& session) {
  return session.running && !session.running->reply.empty();
}

bool is_flush(const command::HistoryEvent& event) {
  return event.kind->number == command::events::kFlushed.number;
}

}  // namespace

ClientTracking::ClientTracking(LoopContext& loop, LocalReader& reader, const WriteBatcher& writes,
                               OutputLimits& output, Subscribers& subscribers)
    : loop_(loop),
      reader_(reader),
      writes_(writes),
      output_(output),
      subscribers_(subscribers),
      redirects_(loop, output, [this](Session& to, const std::string& keys) { write(to, keys); }),
      random_(loop.number) {}

void ClientTracking::start(Session& session, const TrackingOptions& options,
                           std::span<const std::string> prefixes) {
  if (session.tracking == nullptr) session.tracking = std::make_unique<TrackingState>();
  TrackingState& state = *session.tracking;
  state.options = options;
  state.redirect_broken = false;
  // The session has no writes in flight. The changes of its earlier writes may still have to pass.
  state.answered = writes_.answered();
  table_.start(session);
  auto add_prefix = [&](const std::string& prefix) {
    if (state.prefixes.insert(prefix).second) table_.add_prefix(session, prefix);
  };
  for (const std::string& prefix : prefixes) add_prefix(prefix);
  if (options.broadcast && prefixes.empty()) add_prefix("");
  wants_writers_.store(true, std::memory_order_relaxed);
  subscribers_.need_changes(ChangeReader::kTracking, active());
  // Changes up to this view may never pass here, because this loop did not listen to them.
  passed_ = std::max(passed_, last_change_of(reader_.view().applied_state().revision));
}

void ClientTracking::stop(Session& session) {
  if (session.tracking == nullptr) return;
  table_.stop(session);
  session.tracking.reset();
  if (!table_.active()) {
    own_.clear();
    wants_writers_.store(false, std::memory_order_relaxed);
  }
  subscribers_.need_changes(ChangeReader::kTracking, active());
}

void ClientTracking::note_read(Session& session, const command::CommandSpec& spec,
                               command::Args args, EventId seen) {
  // A script's keys come with its trace.
  if ((spec.flags & command::kFlagReadOnly) == 0 || runs_script(spec)) return;
  note_keys(session, command::keys_of(spec, args), seen);
}

void ClientTracking::note_keys(Session& session, const std::vector<std::string_view>& keys,
                               EventId seen) {
  const TrackingState& state = *session.tracking;
  const TrackingOptions& options = state.options;
  if ((options.opt_in && !state.caching) || (options.opt_out && state.caching)) return;
  if (options.broadcast && seen >= passed_) return;
  for (std::string_view key : keys) {
    const News news = news_of(session, key, seen);
    if (news == News::kUntold) tell(session, array_of_key(key));
    if (news == News::kNone && !options.broadcast) table_.remember(session, key, seen);
  }
  evict();
}

void ClientTracking::note_unknown_reads(Session& session) {
  const TrackingState& state = *session.tracking;
  if (state.caching ? !state.options.opt_out : !state.options.opt_in) tell(session, {});
}

void ClientTracking::expect_reads(RunningTransaction& running) {
  for (const QueuedCommand& queued : running.commands) {
    if (!has_flag(*queued.spec, command::kFlagReadOnly | command::kFlagScript)) continue;
    const std::vector<std::string_view> args(queued.args.begin(), queued.args.end());
    for (const std::string_view key : command::keys_of(*queued.spec, args)) {
      running.expected_reads.push_back(expected_.expect(key, passed_));
    }
  }
}

// As in Redis, the first change after a read invalidates the key for everybody who read it before,
// once. The invalidation for an own change follows the reply to its write.
ClientTracking::News ClientTracking::news_of_expected(Session& session, std::string_view key,
                                                      ExpectedReads::Key& expected, EventId seen) {
  using Change = ExpectedReads::Change;
  TrackingState& state = *session.tracking;
  const auto is_own = [&session](const Change& change) { return change.writer == session.id; };
  if (flushed_.id > seen) return is_own(flushed_) ? News::kTold : News::kUntold;
  const auto first = std::ranges::upper_bound(expected.changes, seen, {}, &Change::id);
  if (first == expected.changes.end()) return News::kNone;
  // A broadcast after an own change is held until that is answered.
  if (!is_own(*first)) return News::kUntold;
  if (state.options.broadcast || state.options.no_loop || std::exchange(first->told, true)) {
    return News::kTold;
  }
  const auto place =
      std::ranges::upper_bound(state.held, first->write, {}, &HeldInvalidation::reply);
  state.held.insert(place, {first->write, array_of_key(key)});
  return News::kTold;
}

// Whether `key` has changed after `seen`, among the changes that have passed. These are only stored
// for expected reads. For all others, the key's header shows the last change. A key that does not
// exist may have been removed since. For kUntold, the caller must send the invalidation.
ClientTracking::News ClientTracking::news_of(Session& session, std::string_view key, EventId seen) {
  if (seen >= passed_) return News::kNone;
  ExpectedReads::Key* expected = expected_.find(key);
  if (expected != nullptr && expected->since <= seen) {
    return news_of_expected(session, key, *expected, seen);
  }
  bool unchanged = false;
  const bool whole = reader_.look([&](const command::DataView& view) {
    // SWAPDB and FLUSHDB change what a name stands for, but no headers.
    const bool decides = !view.databases().moved() &&
                         last_change_of(view.rows().applied_state().revision) >= passed_;
    const auto header = decides ? command::KeyStore(view).header(key) : std::nullopt;
    unchanged = header && header->modified <= seen;
  });
  return whole && unchanged ? News::kNone : News::kUntold;
}

void ClientTracking::note_executed(uint64_t batch,
                                   std::span<const command::ReachedRevision> reached) {
  if (!active()) return;
  for (size_t item = 0; item < reached.size(); ++item) {
    if (!reached[item].changed) continue;
    const WriteTarget& target = writes_.target(batch, item);
    const Session* session = loop_.sessions.find(target.slot, target.session_id);
    if (session == nullptr || session->tracking == nullptr) continue;
    own_.push_back({reached[item].revision, target.slot, target.session_id, {batch, item}});
    if (own_.size() > kOwnRevisionsMax) own_.pop_front();
  }
}

void ClientTracking::expect_own_changes() {
  if (!active()) return;
  writes_.for_each_in_flight([this](const WriteTarget& target, WriteReference write) {
    // The outcome of these need not lead to note_answered().
    if (target.request == 0 || target.blocked != 0 || target.chained || target.changes_users)
      return;
    const Session* session = loop_.sessions.find(target.slot, target.session_id);
    if (session == nullptr || session->tracking == nullptr) return;
    session->tracking->changed = std::max(session->tracking->changed, write);
  });
}

// The connection that made `revision`, if it belongs to this loop and uses tracking; otherwise
// null. From now on its invalidations are held back until this write is answered.
Session* ClientTracking::writer_of(uint64_t revision) {
  while (!own_.empty() && own_.front().revision < revision) own_.pop_front();
  if (own_.empty() || own_.front().revision != revision) return nullptr;
  const OwnRevision& own = own_.front();
  Session* session = loop_.sessions.find(own.slot, own.session_id);
  if (session == nullptr || session->tracking == nullptr) return nullptr;
  session->tracking->changed = std::max(session->tracking->changed, own.write);
  return session;
}

void ClientTracking::passed(const command::HistoryEvent& event) {
  if (!active()) return;
  passed_ = std::max(passed_, event.id);
  Session* writer = writer_of(event.id.revision);
  ExpectedReads::Change change{event.id, 0, {}};
  if (writer != nullptr) change = {event.id, writer->id, writer->tracking->changed};
  if (is_flush(event)) {
    const bool first = std::exchange(flushed_, change).id.revision != event.id.revision;
    return first ? everything_changed() : void();
  }
  std::string keys;
  table_.changed(event.key, event.id, change.writer, [&](Session& reader) {
    if (keys.empty()) keys = array_of_key(event.key);
    change.told |= &reader == writer;
    tell(reader, keys);
  });
  expected_.changed(event.key, change);
  if (table_.broadcast_bytes() > kBroadcastBytesMax) broadcast();
}

void ClientTracking::lost() {
  if (!active()) return;
  own_.clear();
  passed_ = std::max(passed_, last_change_of(loop_.node.state.revision.load()));
  expected_.lost(passed_);
  everything_changed();
}

void ClientTracking::everything_changed() {
  table_.forget_keys();
  table_.for_each([this](Session& tracker) { tell(tracker, {}); });
}

void ClientTracking::finish_turn() {
  if (!active()) return;
  evict();
  broadcast();
}

void ClientTracking::broadcast() {
  table_.broadcast([this](Session& tracker, const std::string& keys) { tell(tracker, keys); });
}

// Every loop has its own table and an equal share of the limits.
void ClientTracking::evict() {
  const auto tell_key = [this](Session& reader, std::string_view key) {
    tell(reader, array_of_key(key));
  };
  const uint64_t bytes_max = pending_bytes_max_of(loop_.config()) / 2 / loop_.loops.size();
  while (table_.key_bytes() > bytes_max) table_.evict(0, 1, splitmix64(random_), tell_key);
  const uint64_t limit = loop_.config().tracking.table_max_keys;
  if (limit == 0) return;
  const uint64_t keys_max = std::max<uint64_t>(limit / loop_.loops.size(), 1);
  if (table_.keys() > keys_max)
    table_.evict(keys_max, kEvictionsMax, splitmix64(random_), tell_key);
}

void ClientTracking::tell(Session& tracker, const std::string& keys) {
  TrackingState& state = *tracker.tracking;
  if (state.changed <= state.answered && !assembles_reply(tracker)) return deliver(tracker, keys);
  state.held.push_back({state.changed, keys});
}

void ClientTracking::deliver(Session& tracker, const std::string& keys) {
  const uint64_t redirect = tracker.tracking->options.redirect;
  if (redirect != 0 && redirect != tracker.id) return redirects_.deliver(tracker, keys);
  // RESP2 cannot push messages between replies. A RESP2 client can subscribe and redirect to
  // itself.
  if (redirect == 0 && tracker.protocol != resp::Protocol::kResp3) return;
  write(tracker, keys);
}

void ClientTracking::note_answered(Session& session, WriteReference write) {
  session.tracking->answered = std::max(session.tracking->answered, write);
  release(session);
}

void ClientTracking::release(Session& session) {
  TrackingState& state = *session.tracking;
  while (!state.held.empty() && state.held.front().reply <= state.answered) {
    deliver(session, state.held.front().keys);
    state.held.pop_front();
  }
}

void ClientTracking::write(Session& receiver, const std::string& keys) {
  if (receiver.closing) return;
  const bool pushes = receiver.protocol == resp::Protocol::kResp3;
  if (!pushes && !receiver.subscribed()) return;
  resp::ReplyWriter writer(receiver.connection->out(), receiver.protocol);
  if (pushes) {
    writer.push(2);
    writer.bulk("invalidate");
  } else {
    writer.array(3);
    writer.bulk("message");
    writer.bulk(kChannel);
  }
  if (keys.empty()) {
    writer.null();
  } else {
    writer.raw(keys);
  }
  output_.check_message(receiver);
}

void ClientTracking::count(LoopStats& stats) const {
  stats.tracking_clients = table_.sessions();
  stats.tracking_keys = table_.keys();
  stats.tracking_items = table_.items();
  stats.tracking_prefixes = table_.prefixes();
}

}  // namespace kvorum::server
