#include "server/client/dispatch/pipelining.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "script/commands.h"
#include "server/client/delivery/client_tracking.h"
#include "server/client/waiting/blocked_writes.h"
#include "server/reads/read_rules.h"
#include "state/collection/stored.h"
#include "state/database.h"

namespace kvorum::server {

namespace {

// So many reads take about as long as a commit, so a write behind them may as well wait.
constexpr uint64_t kSearchedBytesMax = 64 << 10;
// The input of a connection is not searched if its last write was longer ago than this.
constexpr uint64_t kWriterCommands = 1024;

constexpr uint64_t kRiderOverheadBytes = 128;
constexpr size_t kRiderReplyBytesMax = 1 << 20;
// For the riders in flight of one connection, and of the loop.
constexpr uint64_t kSessionRidingBytesMax = 4 << 20;
constexpr uint64_t kLoopRidingBytesMax = 32 << 20;

uint64_t growth_of(const Session& session) {
  const PipelineState& pipeline = session.pipeline;
  return pipeline.growth_request >= session.requests.first() ? pipeline.growth_bytes : 0;
}

}  // namespace

WriteTarget Pipelining::enqueue(Session& session, const Call& call) {
  WriteTarget target{session.slot, session.id, session.silent(), call.is(command::Role::kExec),
                     call.spec};
  target.request = session.requests.end();
  target.depth = session.requests.in_batch();
  target.chained = session.chain.is_open();
  target.may_block = target.chained && session.chain.pops.back().request == target.request;
  OpenRequest& request = session.enqueue(OpenRequest::State::kInBatch);
  request.transaction = target.transaction;
  if (session.tracking != nullptr &&
      has_flag(*call.spec, command::kFlagReadOnly | command::kFlagScript)) {
    request.commands = std::make_unique<RunningTransaction>();
    request.commands->commands.push_back({call.spec, {call.args.begin(), call.args.end()}});
    tracking_.expect_reads(*request.commands);
  }
  answers_.forget_lap();
  return target;
}

void Pipelining::note_write(Session& session, const Call& call, uint64_t bytes) {
  PipelineState& pipeline = session.pipeline;
  pipeline.writer_until = session.info.commands + kWriterCommands;
  bytes += hidden_growth(call);
  if (bytes < growth_of(session)) return;
  pipeline.growth_bytes = bytes;
  pipeline.growth_request = session.requests.end() - 1;
}

// For writes that give a key a large value, although they are short and take little time.
uint64_t Pipelining::hidden_growth(const Call& call) {
  const auto* write = std::get_if<command::Write>(&call.spec->handler);
  if (has_flag(*call.spec, command::kFlagMovesValues)) {
    return call.spec->keys.first == 0 ? kSessionRidingBytesMax + 1 : stored_bytes(call.args[1]);
  }
  if (write == nullptr || write->handles == nullptr || !command::edits_string(*call.spec)) return 0;
  return write->handles(call.args).value_or(command::HandledValue{}).padded_to;
}

// About the size of a value; 0 if the key does not exist.
uint64_t Pipelining::stored_bytes(std::string_view key) {
  uint64_t bytes = 0;
  // An estimate from a view that was lost will do.
  static_cast<void>(short_reads_.inspect([&](command::Keyspace& keys) {
    const std::optional<storage::Record> record = keys.keys().stored(key);
    if (!record) return;
    const storage::ValueType type = record->header.type;
    const bool has_rows =
        type == storage::kChunkedString || type == storage::ValueType::kStream ||
        (type != storage::ValueType::kString && command::read_large(record->value));
    bytes = has_rows ? kSessionRidingBytesMax + 1 : record->value.size() + 1;
  }));
  return bytes;
}

// Reads

bool Pipelining::batches_work(const Session& session) const {
  const replica::NodeState& state = context_.node.state;
  return session.pipeline.alone_at != session.input.command_end && !session.login.provisional &&
         state.leader_id.load() != 0 && !state.refuses_writes() && !batcher_.congested();
}

bool Pipelining::holds_up_write(Session& session) {
  if (session.input.following.empty() || session.pipeline.woke_moves) return false;
  const NodeServices& node = context_.node;
  return (is_behind_requests(session) || !may_read(session, node.state, node.clock)) &&
         batches_work(session) && write_follows(session);
}

PipelineState::Found Pipelining::kind_of(command::Args args) const {
  using enum PipelineState::Found;
  const command::CommandSpec* spec = context_.node.table.find(args);
  if (spec == nullptr) return kNothing;
  if (is_write(*spec)) {
    return !runs_script(*spec) || (args.size() > 1 && scripts_.contains(args)) ? kWrite : kNothing;
  }
  const bool passes = !is_local(*spec) || is_pipelined(*spec) || spec->role == command::Role::kExec;
  return passes ? kNothing : kBarrier;
}

// Only a guess, since the write may be refused. A batch with nothing but riders is logged empty.
bool Pipelining::write_follows(Session& session) {
  using enum PipelineState::Found;
  PipelineState& pipeline = session.pipeline;
  const uint64_t from = session.input.command_end;
  if (pipeline.searched_to <= from) {
    pipeline.searched_to = from;
    pipeline.found = kNothing;
  }
  while (pipeline.found == kNothing && pipeline.searched_to - from < kSearchedBytesMax) {
    const std::string_view rest =
        session.input.following.substr(pipeline.searched_to - from, kRiderReplyBytesMax);
    if (rest.empty()) break;
    const resp::ParseResult parsed = parser_.next(rest, args_);
    if (parsed.status != resp::ParseStatus::kRequest) {
      parser_ = resp::RequestParser();
      break;
    }
    pipeline.searched_to += parsed.consumed;
    pipeline.found = kind_of(args_);
  }
  return pipeline.found == kWrite;
}

// This also takes a miss of the cache away from the applier. The view lacks the writes in flight,
// so a reply is taken to be at least as long as the largest of them.
std::optional<uint64_t> Pipelining::weigh(Session& session, std::span<const Call> calls) {
  const CommandLimits& limits = context_.limits(context_.feature_level());
  resp::ReplyWriter reply(tried_reply_, session.protocol, kRiderReplyBytesMax);
  reply.count_strings();
  uint64_t weight = 0;
  const ShortReads::Looked looked = short_reads_.read(session, [&](command::Keyspace& keys) {
    tried_reply_.clear();
    keys.set_uses(keys.uses(), false);
    trace_.begin(false);
    keys.script().trace = &trace_;
    weight = kRiderOverheadBytes + keys.steps_left();
    for (const Call& call : calls) {
      if (!command::admissible(*call.spec, call.args, limits.arguments(), reply)) reply.leave_out();
      if (reply.incomplete()) break;
      for (const std::string_view arg : call.args) weight += arg.size() + 1;
      command::run_read(command::read_of(*call.spec), keys, call.args, reply);
    }
    weight -= keys.steps_left();
  });
  short_reads_.misses().forget();
  weight += tried_reply_.size() + reply.counted_bytes();
  const uint64_t expected = std::max(weight, growth_of(session));
  const uint64_t loop_max = std::min<uint64_t>(kLoopRidingBytesMax, limits.reply_bytes() / 2);
  if (looked == ShortReads::Looked::kWhole && !reply.incomplete() &&
      session.pipeline.riding_bytes + expected <= kSessionRidingBytesMax &&
      batcher_.riding_bytes() + expected <= loop_max) {
    return weight;
  }
  session.pipeline.alone_at = session.input.command_end;
  return std::nullopt;
}

bool Pipelining::ride(Session& session, const Call& call, std::span<const Call> calls) {
  const std::optional<uint64_t> weight = weigh(session, calls);
  // A rider cannot store its script, and one that was not found was not weighed.
  if (!weight || trace_.not_stored || trace_.not_found) return false;
  WriteTarget target = enqueue(session, call);
  target.brief = trace_.steps == 0;
  target.riding_bytes = std::max(*weight, growth_of(session));
  session.pipeline.riding_bytes += target.riding_bytes;
  command::Rider rider{.protocol = session.protocol,
                       .transaction = target.transaction,
                       .touches = !session.info.no_touch,
                       .expected_bytes = target.riding_bytes};
  if (const command::acl::User* user = session.account->in_scripts()) {
    rider.user = {session.account, user};
  }
  if (trace_.steps > 0 && answers_.wants_script_arguments(session))
    batcher_.want_script_arguments();
  command::Riders& riders = batcher_.add_rider(target, std::move(rider));
  for (const Call& each : calls) riders.add_command(*each.spec, each.args);
  return true;
}

// Pops and scripts

bool Pipelining::chains(Session& session, const Call& call) {
  // Going back to the pop could not undo what has happened to these.
  const bool can_go_back = session.watched.empty() && !session.watched.refused &&
                           session.reply_mode == ReplyMode::kOn &&
                           context_.node.monitors.load(std::memory_order_relaxed) == 0;
  if (!can_go_back || !batches_work(session)) return false;
  const bool follows_writes = session.requests.in_batch() > 0;
  if (!(follows_writes || write_follows(session)) || !timeout_of(*call.spec, call.args))
    return false;
  if (blocked_.could_overtake(*call.spec, call.args)) return false;
  const auto exists = [this](std::string_view key) { return stored_bytes(key) > 0; };
  if (!follows_writes && std::ranges::none_of(command::keys_of(*call.spec, call.args), exists)) {
    return false;
  }
  session.chain.batch = batcher_.next().batch;
  session.chain.pops.push_back(
      {session.requests.end(), session.input.next, session.input.command_end, session.database});
  return true;
}

bool Pipelining::may_publish(const Call& call) {
  bool publishes = true;
  const bool whole = short_reads_.inspect([&](command::Keyspace& keys) {
    publishes = script::may_publish(keys, *call.spec, call.args);
  });
  return publishes || !whole;
}

}  // namespace kvorum::server
