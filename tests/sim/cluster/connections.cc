#include "tests/sim/cluster/connections.h"

#include <algorithm>
#include <utility>

#include "replica/members/feature_levels.h"
#include "state/database.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

using server::Session;

namespace {

constexpr size_t kBatchBytesMax = 2000;
constexpr size_t kInFlightBytesMax = 100'000;
constexpr uint64_t kValueBytesMax = 8 << 20;
constexpr Time kTurnDelayMax = kMillisecond / 5;
constexpr std::chrono::milliseconds kLookAfterPeriod{100};
// RaftStageOptions::request_timeout, plus what slow clocks and stages may add.
constexpr Time kAnswerTimeMax = 3 * kSecond;

}  // namespace

Monotonic ReadClock::monotonic() const {
  return node_.read_clock();
}
UnixMillis ReadClock::wall_ms() const {
  return node_.clock().wall_ms();
}
uint64_t ReadClock::wall_us() const {
  return node_.clock().wall_us();
}

Connections::Connections(Simulation& simulation, Node& node, replica::RaftStage& raft)
    : simulation_(simulation),
      world_(simulation.world()),
      node_(node),
      raft_(raft),
      clock_(node),
      writes_(kConnectionsLoop, raft, kBatchBytesMax, kInFlightBytesMax, kValueBytesMax),
      reader_(node.store(), node.state()) {
  constexpr std::array kConsistencies = {Consistency::kLinearizable, Consistency::kLease,
                                         Consistency::kEventual, Consistency::kEventual};
  for (const Consistency consistency : kConsistencies) {
    Session& session = connections_.emplace_back(std::make_unique<Connection>())->session;
    session.id = connections_.size();
    session.slot = static_cast<uint32_t>(connections_.size() - 1);
    session.consistency = consistency;
  }
  connections_.back()->session.max_stale_ms = 1 + world_.random(800);
}

Connections::~Connections() = default;

Monotonic Connections::now() const {
  return node_.clock().monotonic();
}

Monotonic Connections::request_timeout() const {
  return node_.options().stage.request_timeout;
}

void Connections::start() {
  tick();
}

void Connections::tick() {
  post([this] {
    scheduler_.expire();
    read_points_.tick();
  });
  const auto period = static_cast<Time>(std::chrono::microseconds(kLookAfterPeriod).count());
  node_.when_awake(period, [this] { tick(); });
}

void Connections::ask() {
  Connection& connection = *connections_[world_.random(connections_.size())];
  for (uint64_t left = 1 + world_.random(3); left > 0; --left) {
    Request request;
    if (world_.chance(50)) {
      request.write = draw_write();
    } else {
      request.read = simulation_.reads().draw(node_);
    }
    receive(connection, std::move(request));
  }
}

// A user's write is checked when it arrives, so it may be old by the time that it is sent.
Write Connections::draw_write() {
  if (!world_.one_in(20)) return simulation_.writes().draw(node_);
  users_.refresh(node_, reader_.view(), simulation_.mutation());
  reader_.finish_turn();
  std::optional<Task> task = simulation_.writes().accounts().draw_as_user(node_.id(), users_);
  if (!task) return simulation_.writes().draw(node_);
  Write write;
  write.kind = Write::Kind::kTask;
  write.task = std::make_shared<const Task>(std::move(*task));
  return write;
}

void Connections::name_caller(const Write& write) {
  if (write.task == nullptr || write.task->caller.empty()) {
    return writes_.set_users_version(users_.users_version());
  }
  writes_.set_users_version(write.task->users_version);
  if (simulation_.mutation() != Mutation::kTrustOldUsers) writes_.set_caller(write.task->caller);
}

void Connections::read_under_lease() {
  Session session;
  session.consistency = Consistency::kLease;
  session.input.command_end = 1;
  const Read read = simulation_.reads().draw(node_);
  if (may_read(session)) simulation_.reads().run(node_, session, reader_, users_, read);
  reader_.finish_turn();
}

void Connections::read_for(Time duration) {
  if (duration < kMillisecond) return;
  Request request;
  request.read = simulation_.reads().draw(node_);
  receive(*connections_.front(), std::move(request));
  node_.when_awake(kMillisecond, [this, duration] { read_for(duration - kMillisecond); });
}

void Connections::receive(Connection& connection, Request request) {
  Session& session = connection.session;
  request.end = ++session.input.received;
  connection.input.push_back(std::move(request));
  // The mutation: a read point is only valid for the input that existed when it arrived.
  const bool forgets = simulation_.mutation() == Mutation::kInputEndsReadPoint;
  if (forgets && session.read_point.ask != 0) session.read_point.asked_for = 0;
  resume(session);
}

void Connections::post(std::function<void()> message) {
  inbox_.push_back(std::move(message));
  schedule_turn();
}

void Connections::schedule_turn() {
  if (std::exchange(turn_scheduled_, true)) return;
  node_.when_awake(world_.random(kTurnDelayMax), [this] { turn(); });
}

// Like a turn of a client loop.
void Connections::turn() {
  turn_scheduled_ = false;
  for (const std::function<void()>& message : std::exchange(inbox_, {})) message();
  for (const auto& connection : connections_) {
    if (std::exchange(connection->attend, false)) run_commands(*connection);
  }
  writes_.flush();
  read_points_.finish_turn();
  reader_.finish_turn();
}

void Connections::run_commands(Connection& connection) {
  Session& session = connection.session;
  const bool has_waited = session.requests.awaited() == server::Awaited::kReadPoint;
  if (has_waited && scheduler_.take_suspended(session)) read_points_.check_deadline(session);
  while (!connection.input.empty()) {
    Request& request = connection.input.front();
    session.input.command_end = request.end;
    if (!run(connection, request)) return;
    connection.input.pop_front();
  }
}

// False if it must wait.
bool Connections::run(Connection& connection, Request& request) {
  if (request.write) return run_write(connection, request);
  Session& session = connection.session;
  if (!connection.writes.empty()) return ride(connection, request);
  begin(request);
  if (!may_read(session)) {
    if (session.input.command_end > session.deadlines.expired_to) {
      read_points_.wait(session);
      return false;
    }
    simulation_.reads().refused(node_, request.read, server::ReadPoints::refusal(session));
  } else if (server::staleness(session, node_.state(), clock_).empty()) {
    simulation_.reads().run(node_, session, reader_, users_, request.read);
  }
  check_time(request);
  return true;
}

bool Connections::ride(Connection& connection, Request& request) {
  const bool write_follows = connection.input.size() > 1 && connection.input[1].write;
  if (!write_follows || node_.state().refuses_writes() || writes_.congested()) {
    return false;
  }
  begin(request);
  connection.writes.push_back(request);
  const Words words = read_of_counter(request.read.counter);
  const std::vector<std::string_view> args(words.begin(), words.end());
  writes_.add_rider({connection.session.slot, connection.session.id}, {})
      .add_command(*simulation_.table().find(args), args);
  return true;
}

// A rider sees all that was acknowledged and the earlier increments of its connection, and none of
// the later ones.
void Connections::check_order(Connection& connection, const Request& request,
                              std::string_view reply) const {
  if (request.write && request.write->kind != Write::Kind::kCount) return;
  uint64_t& last =
      connection.counters[request.write ? request.write->number : request.read.counter];
  reply.remove_prefix(request.write ? 1 : reply.find('\n') + 1);
  const uint64_t value = number_in(reply.substr(0, reply.find('\r')));
  const uint64_t floor = request.write ? last + 1 : std::max(last, request.read.counter_floor);
  if (value < floor) {
    world_.violated("a pipeline at n{} has a counter at {}, not {} or more", node_.id(), value,
                    floor);
  }
  last = value;
}

void Connections::begin(Request& request) const {
  if (request.begun) return;
  request.begun = world_.now();
  request.time_paused = node_.time_paused();
}

bool Connections::run_write(Connection& connection, Request& request) {
  Session& session = connection.session;
  if (node_.state().refuses_writes()) {
    if (!connection.writes.empty()) return false;
    simulation_.writes().answered(node_, *request.write, "-NOSPACE the disk is full\r\n");
    return true;
  }
  if (writes_.congested()) return false;
  const std::vector<Words> commands = simulation_.writes().commands_of(*request.write);
  if (is_too_early(commands)) {
    if (!connection.writes.empty()) return false;
    simulation_.writes().level_refusal(*request.write);
    return true;
  }
  begin(request);
  if (simulation_.hazards().scripts) {
    writes_.set_work_limits(work_limits_at(node_.id()));
  }
  name_caller(*request.write);
  const server::WriteTarget target{session.slot, session.id, false, commands.size() > 1, nullptr};
  connection.writes.push_back(request);
  if (request.write->task && simulation_.mutation() != Mutation::kUnrestrictedScripts) {
    writes_.restrict_scripts(request.write->task->permissions);
  }
  if (commands.size() > 1) {
    writes_.add_transaction(target, session.protocol, {}, commands, {});
  } else {
    const std::vector<std::string_view> args(commands[0].begin(), commands[0].end());
    writes_.add(target, session.protocol, args);
  }
  return true;
}

bool Connections::is_too_early(const std::vector<Words>& commands) const {
  if (!node_.state().feature_level.load().is_served()) return true;
  return std::ranges::any_of(commands, [this](const Words& command) {
    const std::vector<std::string_view> args(command.begin(), command.end());
    return !replica::level_refusal(*simulation_.table().find(args), args, node_.state()).empty();
  });
}

bool Connections::may_read(const Session& session) const {
  return server::may_read(session, node_.state(), clock_) ||
         (session.consistency == Consistency::kLease && lease_covers_mutated());
}

bool Connections::lease_covers_mutated() const {
  const replica::NodeState& state = node_.state();
  if (simulation_.mutation() == Mutation::kLeaseAheadOfApplied) {
    return now().count() < state.lease_until_ns.load();
  }
  if (simulation_.mutation() != Mutation::kLeaseTwiceAsLong) return false;
  const MemberOptions& options = node_.options();
  const auto length = std::chrono::nanoseconds(options.core.lease_ticks * options.stage.tick);
  return now().count() < last_lease_ + length.count() &&
         state.applied_index.load() >= state.commit_index.load();
}

void Connections::batch_done(replica::BatchOutcome outcome) {
  auto shared = std::make_shared<replica::BatchOutcome>(std::move(outcome));
  post([this, shared] {
    writes_.complete(std::move(*shared),
                     [this](const server::WriteTarget& target, const server::WriteReply& reply) {
                       deliver(target, reply);
                     });
  });
}

void Connections::deliver(const server::WriteTarget& target, const server::WriteReply& reply) {
  Connection& connection = *connections_[target.slot];
  const Request request = std::move(connection.writes.front());
  connection.writes.pop_front();
  if (request.write) {
    simulation_.writes().answered(node_, *request.write, reply.bytes);
  } else if (reply.failed) {
    simulation_.reads().refused(node_, request.read, reply.bytes);
  }
  if (!reply.bytes.starts_with('-')) check_order(connection, request, reply.bytes);
  check_time(request);
  resume(connection.session);
}

void Connections::read_granted(uint64_t context, bool granted, raft::Index index) {
  post([this, context, granted, index] {
    read_points_.answered(context, granted, index);
    const bool waits = simulation_.mutation() != Mutation::kReadBeforeApplied;
    scheduler_.applied(waits ? node_.state().applied_index.load() : index.value());
  });
}

void Connections::applied_moved() {
  if (int64_t until = node_.state().lease_until_ns.load(); until > 0) last_lease_ = until;
  const uint64_t applied = node_.state().applied_index.load();
  if (scheduler_.awaits(applied)) post([this, applied] { scheduler_.applied(applied); });
}

void Connections::ask(uint64_t context, bool lease) {
  raft_.post(replica::RaftStage::Read{kConnectionsLoop, context, lease});
}

Session* Connections::find(server::SessionReference session) {
  return &connections_[session.slot]->session;
}

void Connections::resume(Session& session) {
  connections_[session.slot]->attend = true;
  schedule_turn();
}

// Every request must be answered in time, whatever goes wrong.
void Connections::check_time(const Request& request) const {
  const Time time_paused = node_.time_paused() - request.time_paused;
  const Time took = world_.now() - *request.begun;
  if (took <= kAnswerTimeMax + time_paused) return;
  world_.violated("n{} took {} ms to answer a request", node_.id(), took / kMillisecond);
}

std::string Connections::unanswered() const {
  std::string text;
  for (const auto& connection : connections_) {
    const size_t open = connection->input.size() + connection->writes.size();
    if (open == 0) continue;
    text += fmt::format("{} requests of connection {} to n{}; ", open, connection->session.id,
                        node_.id());
  }
  return text;
}

}  // namespace kvorum::sim
