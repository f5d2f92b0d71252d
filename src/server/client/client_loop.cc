#include "server/client/client_loop.h"

#include <pthread.h>

#include <algorithm>
#include <chrono>

#include "base/compartment.h"
#include "base/logger.h"
#include "config/log_memory.h"
#include "net/connection_set.h"
#include "replica/raft_stage.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/dispatch/protected_mode.h"
#include "server/client/dispatch/request_processor.h"
#include "server/client/introspection/client_lines.h"
#include "server/client/introspection/slow_notes.h"
#include "server/session/authentication.h"

namespace kvorum::server {

namespace {

constexpr std::chrono::milliseconds kHousekeepingPeriod{100};
// Each session is looked after once in this many periods: to look at ten thousand takes
// milliseconds.
constexpr size_t kHousekeepingRound = 10;

}  // namespace

// Passes the calls of a session's connection on to the loop.
class ClientLoop::Client final : public SessionHandler {
 public:
  explicit Client(ClientLoop& loop) : loop_(loop) {}

  size_t on_input(net::Connection&, std::string_view input) override {
    return loop_.processor_->on_input(session, input);
  }
  bool on_input_end(net::Connection&) override { return loop_.on_input_end(session); }
  void on_drained(net::Connection&) override { loop_.on_drained(session); }
  void on_closed(net::Connection& connection, net::CloseReason reason) override {
    if (reason == net::CloseReason::kFailed)
      log_debug("client {}: {}", connection.peer(), connection.error_text());
    loop_.on_closed(session);
  }

 private:
  ClientLoop& loop_;
};

void ClientLoop::ask(uint64_t context, bool lease) {
  node().raft.post(replica::RaftStage::Read{number(), context, lease});
}

ClientLoop::ClientLoop(uint32_t number, NodeServices& node, Loops& loops, net::LoopDriver* driver)
    : context_(number, node, loops, *this, driver),
      // The number of requests in progress limits completions, watch.event_queue_size events.
      mailbox_(kUnboundedMailbox, context_.events.waker()),
      output_limits_(context_),
      pacing_(context_, output_limits_),
      memory_(context_),
      monitors_(context_, output_limits_),
      scheduler_(*this),
      read_points_(*this, scheduler_),
      reader_(node.store, node.state),
      writes_(number, node.raft, replica::kEntryBytesMax, log_memory_of(config()).inflight_bytes,
              config().storage.max_value_bytes),
      changes_(context_, output_limits_, subscribers_, tracking_, scheduler_),
      subscribers_(
          context_, reader_, output_limits_, changes_,
          [this](const Subscription& subscription, bool added, const OutputBufferLimit& limit) {
            cluster_->reports().count(subscription, added, limit);
          }),
      tracking_(context_, reader_, writes_, output_limits_, subscribers_),
      cluster_(std::make_unique<ClusterShare>(context_, scheduler_, reader_, writes_, subscribers_,
                                              tracking_.redirects(), connection_drain_)),
      users_(cluster_->parts(), writes_),
      streams_(context_, scheduler_, reader_, subscribers_),
      blocked_writes_(context_, scheduler_, reader_, writes_),
      migrations_(context_, reader_, writes_),
      connection_drain_(context_, scheduler_, writes_, blocked_writes_),
      left_messages_(context_, cluster_->publisher(), subscribers_),
      processor_(
          std::make_unique<RequestProcessor>(RequestProcessor::Parts{{*this, context_, scheduler_},
                                                                     read_points_,
                                                                     pacing_,
                                                                     output_limits_,
                                                                     memory_,
                                                                     monitors_,
                                                                     reader_,
                                                                     writes_,
                                                                     *cluster_,
                                                                     users_,
                                                                     tracking_,
                                                                     blocked_writes_,
                                                                     connection_drain_})),
      housekeeping_(context_.events, [this] { housekeeping(); }),
      deadline_timer_(context_.events,
                      [this] {
                        timer_set_for_ = kNoDeadline;
                        scheduler_.expire();
                      }),
      queued_events_max_(config().watch.event_queue_size),
      queued_event_bytes_max_(log_memory_of(config()).event_bytes) {
  offer(context_, context_.sessions, tracking_, *cluster_, reader_, memory_, migrations_, monitors_,
        output_limits_, scheduler_, streams_, subscribers_, processor_->transactions(), users_,
        connection_drain_, blocked_writes_, blocked_writes_.chains(), tracking_.redirects(),
        cluster_->parts(), static_cast<LoopServices&>(*this));
  loops.enrol(*this);
  events().host(*this);
  events().on_turn_end([this] { finish_turn(); });
}

ClientLoop::~ClientLoop() {
  stop();
}

void ClientLoop::start() {
  housekeeping_.every(kHousekeepingPeriod);
  if (events().stepped()) return;
  thread_ = start_thread([this] { events().run(); });
  pthread_setname_np(thread_.native_handle(), fmt::format("client-{}", number()).c_str());
}

void ClientLoop::stop() {
  if (!thread_.joinable()) return;
  events().stop();
  thread_.join();
}

// Messages

void ClientLoop::post_applied(raft::Index index) {
  if (blocked_writes_.awaits_applied() || scheduler_.awaits(index.value()) ||
      (number() == 0 && has_to_evict(node().state))) {
    post(Applied{index});
  }
}

void ClientLoop::post_executed(uint64_t batch,
                               const std::vector<command::ReachedRevision>& reached) {
  if (tracking_.wants_writers()) post(Executed{batch, reached});
}

void ClientLoop::post_events(Events events) {
  if (!subscribers_.listens()) return;
  const size_t count = events->events.size();
  // One round may exceed the limit by half, which must leave room for small ones behind it.
  const size_t bytes = queued_event_bytes_.load();
  if (queued_events_.load() > queued_events_max_.load(std::memory_order_relaxed) ||
      (bytes > queued_event_bytes_max_ &&
       bytes + events->events.bytes() > 2 * queued_event_bytes_max_)) {
    if (!events_dropped_.exchange(true)) post(EventsSkipped{});
    return;
  }
  queued_events_.fetch_add(count);
  queued_event_bytes_.fetch_add(events->events.bytes());
  post(std::move(events));
}

bool ClientLoop::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  users_.refresh();
  cluster_->refresh();
  for (Message& message : inbox_) {
    std::visit([this](auto& content) { this->handle(content); }, message);
  }
  inbox_.clear();
  return true;
}

void ClientLoop::handle(replica::BatchOutcome& outcome) {
  node().state.commit_times.note(writes_.age(outcome.batch));
  if (!outcome.slow.empty()) note_slow_writes(context_, writes_, outcome);
  // A change that passed after its reply would end the tracking of a key that was read behind it.
  if (tracking_.active() && subscribers_.feed().is_behind()) {
    tracking_.expect_own_changes();
    subscribers_.read_history(reader_.view());
  }
  const bool timed_out = outcome.timed_out;
  writes_.complete(std::move(outcome), [this](const WriteTarget& target, const WriteReply& reply) {
    if (target.blocked != 0) return blocked_writes_.tried(target.blocked, reply);
    if (target.own) return cluster_->writes().answered(reply.bytes);
    if (target.migration != 0) return migrations_.removed(target.migration, reply);
    Session* session = sessions().find(target.slot, target.session_id);
    if (target.changes_users) {
      if (session != nullptr) users_.change_answered(*session, reply.bytes);
      if (session != nullptr && reply.timed_out) session->note_timeout();
      Reply message{{{target.slot, target.session_id}, target.request}, std::string(reply.bytes)};
      return users_.change_ended(target.session_id, reply.bytes,
                                 [this, message]() mutable { handle(message); });
    }
    if (session == nullptr) return left_messages_.outcome(target, reply);
    processor_->outcome(*session, target, reply);
  });
  if (writes_.congested()) return;
  scheduler_.wake_all(Awaited::kRoom, [timed_out](Session& session) {
    if (timed_out) session.note_timeout();
  });
  blocked_writes_.resume();
}

void ClientLoop::handle(Events& events) {
  queued_events_.fetch_sub(events->events.size());
  queued_event_bytes_.fetch_sub(events->events.bytes());
  subscribers_.live(*events);
  if (events->events.empty()) return;
  node().state.delivery_times.note(node().clock.monotonic() - events->posted_at);
}

void ClientLoop::handle(EventsSkipped&) {
  events_dropped_.store(false);
  subscribers_.feed().missed();
}

void ClientLoop::handle(Executed& message) {
  tracking_.note_executed(message.batch, message.reached);
}

void ClientLoop::handle(ReadGranted& message) {
  read_points_.answered(message.context, message.granted, message.index);
  scheduler_.applied(node().state.applied_index.load());
}

void ClientLoop::handle(Applied& message) {
  scheduler_.applied(message.index.value());
}

void ClientLoop::handle(Reply& message) {
  Session* session = sessions().find(message.request.session);
  if (session != nullptr)
    processor_->replied(*session, message.request.number, std::move(message.reply));
}

void ClientLoop::handle(std::unique_ptr<LongRead>& read) {
  if (Session* session = sessions().find(read->session))
    processor_->long_read_done(*session, *read);
}

void ClientLoop::handle(Accepted& message) {
  auto client = std::make_unique<Client>(*this);
  net::ConnectionOptions options;
  options.keepalive_s = static_cast<int>(config().server.tcp_keepalive_s);
  net::Connection& connection =
      events().connections().add(std::move(message.socket), *client, options);
  if (message.relayed) connection.stand_in_for(std::move(message.relayed));
  Session& session = add_session(std::move(client), connection, message.session_id, *message.port);
  session.no_evict = message.port->prepares;
  if (message.port->relays_etcd) return;  // the dispatcher judges each of its commands
  const std::string_view refusal =
      refusal_of_stranger(session, config(), users_.find(command::acl::kDefaultUser)->is_open());
  if (refusal.empty()) return;
  resp::ReplyWriter(connection.out(), session.protocol).error(refusal);
  ++context_.stats.connections_rejected;
  session.close_when_flushed();
}

// Sessions

Session& ClientLoop::add_session(std::unique_ptr<Client> client, net::Connection& connection,
                                 uint64_t session_id, const PortPolicy& port) {
  Session& session = client->session;
  sessions().add(std::move(client), session_id);
  session.connection = &connection;
  session.port = &port;
  session.info.address = connection.peer();
  session.info.local_address = connection.local();
  session.info.connected_at = now();
  ++context_.stats.connections_accepted;
  reset(session);
  session.login.certificate_pending =
      (connection.encrypted() || port.relays_etcd) && port.login == PortPolicy::Login::kUsers;
  return session;
}

Session& ClientLoop::add_embedded(std::shared_ptr<net::LocalPeer> peer, uint64_t session_id) {
  auto client = std::make_unique<Client>(*this);
  net::Connection& connection = events().connections().add(std::move(peer), *client);
  connection.stand_in_for(
      std::make_unique<const net::Endpoints>(net::Endpoints{"embedded:0", "embedded:0", true}));
  Session& session = add_session(std::move(client), connection, session_id, kEmbeddedPort);
  session.no_evict = true;
  return session;
}

Session& ClientLoop::add_local(std::shared_ptr<net::LocalPeer> peer, uint64_t session_id) {
  auto client = std::make_unique<Client>(*this);
  net::Connection& connection = events().connections().add(std::move(peer), *client);
  context_.loops.clients().fetch_add(1);
  return add_session(std::move(client), connection, session_id, kDataPort);
}

void ClientLoop::reset(Session& session) {
  tracking_.stop(session);
  subscribers_.unsubscribe_all(session);
  monitors_.set(session, false);
  session.end_transaction();
  session.protocol = resp::Protocol::kResp2;
  session.database = 0;
  users_.admit(session);
  session.login.listing = LoginState::Listing::kNone;
  session.info.name.clear();
  session.choose_consistency(session.port->consistency.value_or(config().reads.default_consistency),
                             std::nullopt);
  session.reply_mode = ReplyMode::kOn;
  session.no_evict = false;
  session.info.no_touch = false;
  session.rdb = {};
}

// The client sends no more, as `printf … | nc` does, or has left: what it asked for is still
// answered, but it waits for nothing that may never happen, nor for what it sent behind that.
bool ClientLoop::on_input_end(Session& session) {
  session.input.ended = true;
  scheduler_.cancel(session, Cancel::kClosing);
  if (session.requests.in_batch() > 0) writes_.withdraw_pops(session.id);
  // A pop that has not begun yet may end now.
  scheduler_.wake(session, Awaited::kRoom);
  if (session.connection->input_bytes() > 0) session.connection->process_again();
  if (session.departure.output_ended_at) return false;
  if (!session.owes_reply() && !session.usage.resting) session.close_when_flushed();
  return true;
}

void ClientLoop::on_drained(Session& session) {
  subscribers_.feed().on_room(session);
  pacing_.drained(session);
  connection_drain_.drained(session);
  if (session.rdb.on_drained) session.rdb.on_drained();
}

void ClientLoop::on_closed(Session& session) {
  scheduler_.cancel(session, Cancel::kGone);
  if (session.requests.in_batch() > 0) writes_.withdraw_pops(session.id);
  tracking_.stop(session);
  subscribers_.unsubscribe_all(session);
  monitors_.set(session, false);
  left_messages_.adopt(session);
  memory_.count_queued(session, 0);
  if (!session.port->in_process) context_.loops.clients().fetch_sub(1);
  sessions().remove(session);
}

// Regular work

// Each step makes work only for later steps, so that nothing waits for another turn.
void ClientLoop::finish_turn() {
  // 1. What follows must see the newest permissions.
  users_.refresh();
  // 2. Continue the commands and deliveries that had to wait. They may read, write and publish.
  pacing_.finish_turn();
  memory_.check();
  subscribers_.run_held();
  if (subscribers_.feed().is_behind()) tracking_.expect_own_changes();
  subscribers_.catch_up();
  scheduler_.retry_woken();
  streams_.finish_turn();
  // 3. Send what those have left for others: invalidations, the pops of waiters, messages, and
  // reports to the cluster. Pops and reports are writes.
  tracking_.finish_turn();
  tracking_.redirects().finish_turn();
  blocked_writes_.finish_turn();
  cluster_->finish_turn();
  users_.finish_turn();
  // 4. One batch takes all writes of the turn, and one question serves all reads that wait.
  const Monotonic batch_due = writes_.finish_turn(node().state.leader.load());
  if (batch_due == Monotonic(0)) events().look_again();
  read_points_.finish_turn();
  // 5. Nothing reads any more, so the view is released.
  processor_->finish_turn();
  reader_.finish_turn();
  report_activity();
  // A timer that fires too early is cheaper than one that is set in every turn.
  Monotonic next = scheduler_.next_deadline();
  if (batch_due != Monotonic(0)) next = std::min(next, batch_due);
  if (next < timer_set_for_) {
    timer_set_for_ = next;
    deadline_timer_.once(
        std::chrono::ceil<std::chrono::milliseconds>(std::max(next - now(), Monotonic(0))));
  }
}

// The program around an embedded node may read without this loop.
void ClientLoop::report_activity() {
  const uint64_t commands = context_.stats.commands;
  if (std::exchange(reported_commands_, commands) != commands || scheduler_.awaits_any_index() ||
      subscribers_.pubsub().awaits_messages() || config().embedded) {
    node().state.has_active_clients.store(true, std::memory_order_relaxed);
  }
}

void ClientLoop::housekeeping() {
  measure_rate();
  users_.tick();
  cluster_->tick();
  read_points_.tick();
  connection_drain_.tick();
  blocked_writes_.tick();
  processor_->transactions().tick();
  queued_events_max_.store(config().watch.event_queue_size, std::memory_order_relaxed);
  changes_.mark_progress();
  notice_foreign_ids();
  if (!scheduler_.keys().empty()) {
    // If the view is lost, the next period looks again.
    static_cast<void>(reader_.look(
        [this](const command::DataView& view) { changes_.notice_swaps(view.databases()); }));
  }
  events().connections().trim();
  sessions().for_next_part(kHousekeepingRound, [this](Session& session) { tick(session); });
}

void ClientLoop::tick(Session& session) {
  output_limits_.check(session);
  changes_.cut_stalled_watcher(session);
  // As in Redis: whoever sends or receives anything is not idle, nor is a subscriber or a client
  // that waits for an answer.
  const Monotonic idle_limit = std::chrono::seconds(config().server.idle_timeout_s);
  const Monotonic active_at = std::max(session.connection->active_at(), session.usage.waited_until);
  const bool idle = idle_limit.count() > 0 && now() - active_at > idle_limit;
  if (idle && !session.port->in_process && !session.subscribed() && !session.monitor &&
      !session.owes_reply()) {
    session.close_now();
  }
}

// Tells the clients that wait for an id which the cluster has not reached.
void ClientLoop::notice_foreign_ids() {
  WatchFeed& feed = subscribers_.feed();
  if (feed.watchers_behind() == 0 && !streams_.any_ahead()) return;
  // Read before the view, which then has at least what the node had at that time.
  const Monotonic complete_at(node().state.up_to_date_ns.load());
  const storage::AppliedState state = reader_.view().applied_state();
  feed.lose_foreign(state, complete_at);
  streams_.refuse_foreign(state, complete_at);
}

void ClientLoop::measure_rate() {
  if (now() - rate_since_ < std::chrono::seconds(1)) return;
  LoopStats& stats = context_.stats;
  auto elapsed_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now() - rate_since_);
  uint64_t since = stats.commands - rate_commands_;
  stats.commands_per_second = since * 1000 / static_cast<uint64_t>(elapsed_ms.count());
  rate_since_ = now();
  rate_commands_ = stats.commands;
}

LoopStats ClientLoop::collect_stats() {
  LoopStats stats = context_.stats;
  const PubSub& pubsub = subscribers_.pubsub();
  const WatchFeed& feed = subscribers_.feed();
  if (number() == 0) stats.connections_rejected += context_.loops.turned_away().load();
  stats.input_bytes = events().connections().bytes_read() - input_bytes_before_;
  stats.output_bytes = events().connections().bytes_written() - output_bytes_before_;
  stats.channels = pubsub.channel_count();
  stats.patterns = pubsub.pattern_count();
  stats.watchers = pubsub.watches();
  stats.watchers_behind = feed.watchers_behind();
  stats.watch_catch_ups = feed.catch_ups();
  stats.events_queued = queued_events_.load();
  stats.clients = sessions().size();
  stats.blocked_clients = scheduler_.blocked() + scheduler_.paused();
  stats.subscribers = subscribers_.count();
  stats.watching_transactions = processor_->transactions().watching();
  tracking_.count(stats);
  return stats;
}

void ClientLoop::reset_stats() {
  context_.stats = {};
  if (number() == 0) context_.loops.turned_away().store(0);
  input_bytes_before_ = events().connections().bytes_read();
  output_bytes_before_ = events().connections().bytes_written();
  rate_commands_ = 0;
}

}  // namespace kvorum::server
