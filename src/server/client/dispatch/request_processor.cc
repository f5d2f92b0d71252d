#include "server/client/dispatch/request_processor.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "command/lookahead.h"
#include "server/client/cluster/cluster_share.h"
#include "server/client/connection_drain.h"
#include "server/client/delivery/client_tracking.h"
#include "server/client/memory_share.h"
#include "server/client/users/affected_requests.h"
#include "server/client/users/users.h"
#include "server/session/authentication.h"
#include "server/session/input_pacing.h"

namespace kvorum::server {

namespace {

// Of one connection in one turn.
constexpr int kCommandsEach = 2000;
// The memory for more arguments than this is freed after their command.
constexpr size_t kArgumentsKept = 1 << 16;
constexpr size_t kLargeInputBytes = 1 << 20;

resp::RequestLimits request_limits(const Config& config, const Session& session) {
  resp::RequestLimits limits;
  limits.bulk_bytes_max = config.server.max_bulk_bytes;
  limits.request_bytes_max = config.server.max_command_bytes;
  if (session.port->request_bytes_max) {
    limits.bulk_bytes_max = limits.request_bytes_max = *session.port->request_bytes_max;
  } else {
    limits.request_limit_name = "server.max_command_bytes";
  }
  return limits;
}

}  // namespace

RequestProcessor::RequestProcessor(const Parts& parts)
    : context_(parts.loop.context),
      scheduler_(parts.loop.scheduler),
      pacing_(parts.pacing),
      output_limits_(parts.output_limits),
      memory_(parts.memory),
      connection_drain_(parts.connection_drain),
      users_(parts.users),
      tracking_(parts.tracking),
      reader_(parts.reader),
      writes_(parts.writes),
      settings_(parts.cluster.settings()),
      answers_(context_, users_, parts.monitors, tracking_),
      admission_(context_, scheduler_, parts.read_points, users_, answers_),
      gate_(context_.node, answers_, admission_, users_),
      short_reads_(context_, reader_, answers_),
      locals_(parts.loop, parts.cluster.parts(), users_, answers_),
      pipelining_(context_, answers_, short_reads_, writes_, tracking_, parts.blocked_writes,
                  writing_scripts_),
      read_commands_(context_, answers_, admission_, short_reads_, pipelining_, locals_, tracking_,
                     reader_),
      write_commands_(context_, reader_, writes_, answers_, admission_, pipelining_, locals_,
                      parts.blocked_writes, writing_scripts_),
      script_commands_(context_, answers_, admission_, short_reads_, writes_, pipelining_,
                       read_commands_, write_commands_, writing_scripts_),
      rider_answers_(context_, answers_, short_reads_, gate_, tracking_),
      transaction_replies_(context_.node, answers_, locals_, tracking_),
      queued_replies_(context_, scheduler_, answers_, locals_, rider_answers_, transaction_replies_,
                      tracking_, writing_scripts_),
      transactions_(context_, answers_, short_reads_, writes_, pipelining_, transaction_replies_,
                    queued_replies_, users_, tracking_, parts.blocked_writes),
      dispatcher_(context_, answers_, admission_, gate_, parts.monitors,
                  parts.blocked_writes.chains(),
                  {read_commands_, write_commands_, script_commands_, transactions_, locals_}) {}

// Input

size_t RequestProcessor::on_input(Session& session, std::string_view input) {
  context_.stats.input_bytes_max = std::max<uint64_t>(context_.stats.input_bytes_max, input.size());
  const size_t consumed = consume(session, input);
  pacing_.limit_input(session, input.size() - consumed);
  output_limits_.check(session);
  count_memory(session);
  if (args_.capacity() > kArgumentsKept) args_ = std::vector<std::string_view>();
  // Consumed input still counts here, besides what became of it. The end of the turn checks too.
  if (consumed < kLargeInputBytes) memory_.check();
  if (session.input.ended && !session.owes_reply() && !session.usage.resting) {
    session.close_when_flushed();
  }
  return consumed;
}

// Options may have changed since the connection was made.
void RequestProcessor::apply_settings(Session& session) {
  users_.confirm(session);
  session.parser.set_limits(request_limits(context_.config(), session));
  // The etcd port has limited the requests on its links, which many calls share.
  session.parser.set_authenticated(!must_authenticate(session) || session.port->relays_etcd);
}

// Before commands that arrived together.
void RequestProcessor::begin_commands() {
  answers_.forget_lap();
  writes_.set_reply_bytes_max(pending_bytes_max_of(context_.config()));
  writes_.set_value_bytes_max(context_.config().storage.max_value_bytes);
  writes_.set_work_limits(work_limits_of(context_.config(), context_.feature_level()));
  settings_.declare();
}

// The command in `args_` has read the store, and `input` follows it.
void RequestProcessor::look_ahead(const Session& session, std::string_view input) {
  const command::CommandSpec* const spec = context_.node.table.find(args_);
  if (spec == nullptr || session.requests.is_held_up() || session.closing) return;
  static_cast<void>(reader_.look([&](const command::DataView& view) {
    command::Keyspace keys(view, 0, 0);
    keys.select(session.database);
    command::expect_similar_reads(keys, *spec, args_, input);
  }));
}

size_t RequestProcessor::consume(Session& session, std::string_view input) {
  // ConnectionDrain ends it behind its last reply.
  if (session.departure.expelled_at && session.requests.empty()) session.connection->want_drained();
  if (connection_drain_.begun() || session.departure.dismissed) return input.size();
  InputPositions& at = session.input;
  at.received = at.kept + input.size();
  if (!session.closing && admission_.resume(session)) {
    const bool was_idle = session.requests.empty() && session.connection->output_bytes() == 0;
    run_commands(session, input);
    if (was_idle && session.requests.in_batch() > 0) keep_leading_replies(session);
    at.following = {};
  }
  if (at.next < at.received) {
    session.deadlines.note_input(at.next, at.received, context_.request_time(),
                                 context_.request_timeout());
  }
  // A command that asked for the end (CLIENT KILL of oneself) may still be answered later.
  if (session.closing && session.requests.empty()) {
    session.close_when_flushed();
    return input.size();
  }
  const uint64_t needed = session.chain.is_open() ? session.chain.pops.front().begin : at.next;
  return needed - std::exchange(at.kept, needed);
}

// A client that has sent a whole transaction gets one packet instead of two. Not if the replies
// could be needed without a leader, or if a push could overtake them.
void RequestProcessor::keep_leading_replies(Session& session) const {
  constexpr size_t kBytesMax = 4096;
  const size_t bytes = session.connection->output_bytes();
  if (!session.requests.front().transaction || bytes == 0 || bytes > kBytesMax ||
      session.consistency == Consistency::kEventual || session.tracking != nullptr ||
      session.subscribed() || context_.node.state.leader_id.load() == 0) {
    return;
  }
  std::string& out = session.connection->out();
  session.requests.leading = out;
  out.clear();
}

bool RequestProcessor::takes_commands(const Session& session) const {
  return !session.closing && !session.usage.resting && !session.requests.is_closed() &&
         !pipelining_.awaits_chain(session);
}

void RequestProcessor::run_commands(Session& session, std::string_view input) {
  InputPositions& at = session.input;
  apply_settings(session);
  begin_commands();
  pacing_.begin(session, input.size());
  const size_t unsent_before = session.connection->output_bytes();
  size_t until_check = pacing_.output_until_check(session, unsent_before);
  int ran = 0;
  int look_ahead_at = 0;
  while (takes_commands(session)) {
    const std::string_view rest = input.substr(at.next - at.kept);
    const resp::ParseResult parsed = session.parser.next(rest, args_);
    at.following = rest.substr(parsed.consumed);
    if (parsed.status == resp::ParseStatus::kIncomplete) {
      at.next += parsed.consumed;
      if (memory_.drop_if_hopeless(session)) continue;
      const size_t wanted = session.parser.wanted();
      if (wanted > 1) session.connection->want_input(at.following.size() + wanted);
      return;
    }
    if (parsed.status == resp::ParseStatus::kDropped) {
      at.next += parsed.consumed;
      if (dispatcher_.refuse_dropped(session) == Verdict::kWait) return;
      session.parser.end_drop();
      continue;
    }
    if (parsed.status == resp::ParseStatus::kError) {
      if (!session.requests.empty()) return;
      resp::ReplyWriter(session.connection->out(), session.protocol).error(parsed.error);
      return session.close_when_flushed();
    }

    at.command_end = at.next + parsed.consumed;
    const uint64_t uses = reader_.uses();
    if (dispatcher_.run(session, args_) == Verdict::kWait) {
      if (session.requests.awaited() == Awaited::kNothing)
        scheduler_.suspend(session, Awaited::kEarlierRequests);
      return;
    }
    at.next = at.command_end;
    if (++ran >= look_ahead_at && reader_.uses() != uses && !at.following.empty()) {
      look_ahead(session, at.following);
      look_ahead_at = ran + static_cast<int>(command::Lookahead::kItems);
    }
    if (session.connection->output_bytes() > until_check) {
      if (!pacing_.may_continue(session, unsent_before)) ran = kCommandsEach;
      until_check = pacing_.output_until_check(session, unsent_before);
    }
    const bool rests = short_reads_.has_read_enough() && !at.following.empty();
    if (ran >= kCommandsEach || rests) pacing_.rest(session, at.following.size());
  }
}

void RequestProcessor::count_memory(Session& session) {
  memory_.count_queued(session, session.transaction.bytes + session.watched.bytes() +
                                    session.parser.held_bytes() + session.requests.held_bytes());
}

// Replies

void RequestProcessor::outcome(Session& session, const WriteTarget& target,
                               const WriteReply& reply) {
  queued_replies_.outcome(session, target, reply);
  memory_.note_write_reply(session, reply.bytes.size());
  after_reply(session);
}

void RequestProcessor::after_reply(Session& session) {
  session.usage.waited_until = context_.now();
  output_limits_.check(session);
  if (session.requests.in_batch() > 0) return;
  count_memory(session);
  if (session.connection->input_bytes() > 0 || session.input.ended || session.closing ||
      session.parser.drops()) {
    session.connection->process_again();
  }
}

void RequestProcessor::replied(Session& session, uint64_t number, std::string reply) {
  RequestQueue& queue = session.requests;
  if (number < queue.first() || queue.at(number).state == OpenRequest::State::kAnswered) return;
  if (!queue.at(number).barrier) {
    queued_replies_.replied(session, number, std::move(reply));
    return after_reply(session);
  }
  if (end_hold_up(session).silent()) reply.clear();
  if (session.running) {
    transaction_replies_.local_replied(session, reply);
  } else {
    const size_t bytes = reply.size();
    session.connection->send(std::move(reply));
    memory_.note_write_reply(session, bytes);
    answers_.measure_later_reply(session, bytes);
  }
  // The command may have written, as BLMOVE does, and invalidations wait for its reply.
  if (session.tracking && !session.running) tracking_.note_answered(session, writes_.answered());
  session.resume(context_.now());
}

OpenRequest RequestProcessor::end_hold_up(Session& session) {
  RequestQueue& queue = session.requests;
  CHECK(queue.is_held_up() && queue.end() == queue.first() + 1, "a barrier is not alone");
  scheduler_.note_reply(session);
  queue.set_answered(queue.front());
  return queue.pop();
}

void RequestProcessor::long_read_done(Session& session, LongRead& read) {
  end_hold_up(session);
  // A planned stop has left it without a reply, so a script must not write either.
  if (session.departure.output_ended_at || session.connection->closing()) return;
  begin_commands();
  if (read.is_transaction) {
    transaction_replies_.long_read_done(session, read);
  } else {
    const QueuedCommand& command = read.commands.commands.front();
    const std::vector<std::string_view> args(command.args.begin(), command.args.end());
    if (read.commands.scripts.wants_to_write && session.account != read.account &&
        !gate_.may_still_write(session, {command.spec, args})) {
      answers_.refuse(session, {command.spec, args},
                      "NOPERM the user's permissions have changed; nothing was written");
    } else if (read.commands.scripts.wants_to_write) {
      script_commands_.send_long(session, {command.spec, args}, read.commands.scripts);
    } else {
      read_commands_.long_read_done(session, {command.spec, args}, read);
    }
    if (session.requests.is_blocked()) {
      note_blocked(session, *command.spec, args);
      if (!gate_.may_still_write(session, {command.spec, args}))
        scheduler_.cancel(session, Cancel::kPermissionsLost);
    }
  }
  output_limits_.check(session);
  session.resume(context_.now());
}

}  // namespace kvorum::server
