#include "server/client/dispatch/read_commands.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "command/executable.h"
#include "command/table.h"
#include "server/client/delivery/client_tracking.h"
#include "server/client/waiting/blocked_writes.h"
#include "server/client_memory.h"

namespace kvorum::server {

namespace {

// A shorter reply is written faster than it is shared, and few connections hold many of them.
constexpr size_t kSharedReplyBytesMin = 16 << 10;

// XREAD BLOCK. It runs again whenever one of its keys has changed.
class StreamWaiter final : public Waiter {
 public:
  // `words` are those of WaitingRead::resumed.
  StreamWaiter(const LoopContext& loop, LocalReader& reader, const command::WaitingRead& read,
               std::vector<std::string> words, resp::Protocol protocol)
      : loop_(loop), reader_(reader), read_(read), words_(std::move(words)), protocol_(protocol) {}

  std::optional<std::string> retry() override {
    const std::vector<std::string_view> args(words_.begin(), words_.end());
    std::string text;
    resp::ReplyWriter reply(text, protocol_, reply_bytes_max(loop_.config()));
    const bool whole = reader_.look([&](const command::DataView& view) {
      text.clear();
      command::Keyspace keys(view, reader_.now(loop_.now()), 0);
      command::run_read({.run = read_.run_later}, keys, args, reply);
    });
    if (!whole || reply.incomplete()) {
      text.clear();
      resp::ReplyWriter(text, protocol_)
          .error(whole ? kReplyTooLong : why_view_is_lost(loop_.node.state));
    }
    return is_null_reply(text) ? std::nullopt : std::optional(std::move(text));
  }

 private:
  const LoopContext& loop_;
  LocalReader& reader_;
  const command::WaitingRead& read_;
  const std::vector<std::string> words_;
  const resp::Protocol protocol_;
};

}  // namespace

Verdict ReadCommands::run(Session& session, const Call& call) {
  const auto may_block = [&call] { return timeout_of(*call.spec, call.args).has_value(); };
  if (pipelining_.wants_to_ride(session) && !may_block() &&
      pipelining_.ride(session, call, {&call, 1})) {
    return Verdict::kDone;
  }
  if (!session.requests.empty() && (is_behind_requests(session) || may_block())) {
    return wait_unless_malformed(session, call);
  }
  if (const std::optional<Verdict> held = admission_.before_read(session, call)) return *held;
  Attempt tried = attempt(session, call, nullptr);
  return finish(session, call, tried);
}

Verdict ReadCommands::wait_unless_malformed(Session& session, const Call& call) {
  std::string error;
  resp::ReplyWriter reply(error, session.protocol);
  const CommandLimits& limits = context_.limits(context_.feature_level());
  if (command::admissible(*call.spec, call.args, limits.arguments(), reply)) return Verdict::kWait;
  answers_.output(session).append(error);
  answers_.account(session, call, error, Monotonic(0));
  return Verdict::kDone;
}

ReadCommands::Attempt ReadCommands::attempt(Session& session, const Call& call,
                                            command::ScriptTrace* trace) {
  answers_.lap();
  std::string& out = answers_.output(session);
  Attempt tried{{out, session.protocol, out.size() + short_reads_.reply_bytes_here()}, out.size()};
  tried.ran = command::admissible(
      *call.spec, call.args, context_.limits(context_.feature_level()).arguments(), tried.reply);
  if (!tried.ran) return tried;
  tried.looked = short_reads_.read(session, [&](command::Keyspace& keys) {
    out.resize(tried.reply_at);
    if (trace != nullptr) {
      trace->begin(answers_.wants_script_arguments(session));
      keys.script().trace = trace;
    }
    command::run_read(command::read_of(*call.spec), keys, call.args, tried.reply);
    tried.hits = keys.hits();
    tried.misses = keys.misses();
  });
  return tried;
}

void ReadCommands::take_back(Attempt& tried) {
  tried.reply.buffer().resize(tried.reply_at);
  short_reads_.misses().forget();
}

Verdict ReadCommands::finish(Session& session, const Call& call, Attempt& tried) {
  if (tried.ran) {
    if (!tried.is_whole()) {
      take_back(tried);
      if (tried.looked != ShortReads::Looked::kViewLost) return run_long(session, call);
      tried.reply.error(why_view_is_lost(context_.node.state));
    }
    context_.stats.keyspace_hits += tried.hits;
    context_.stats.keyspace_misses += tried.misses;
    short_reads_.misses().tell();
  }
  const std::string& out = tried.reply.buffer();
  const size_t at = tried.reply_at;
  if (is_null_reply(std::string_view(out).substr(at))) wait_for_more(session, call, at);
  answers_.account(session, call, std::string_view(out).substr(std::min(at, out.size())));
  if (session.tracking != nullptr) {
    tracking_.note_read(session, *call.spec, call.args, last_change_of(short_reads_.revision()));
  }
  if (out.size() >= at + kSharedReplyBytesMin) session.connection->share_output(out, at);
  return Verdict::kDone;
}

// The read has found nothing. If it may wait for something, its reply, which begins at `reply_at`,
// is taken back. False: it does not wait.
bool ReadCommands::wait_for_more(Session& session, const Call& call, size_t reply_at) {
  const command::WaitingRead* waiting = command::read_of(*call.spec).waiting;
  if (waiting == nullptr) return false;
  if (!waiting->timeout_ms(call.args)) return false;
  std::string& out = answers_.output(session);
  out.resize(std::min(reply_at, out.size()));
  std::vector<std::string> args;
  const bool whole = short_reads_.inspect(
      [&](command::Keyspace& keys) { args = waiting->resumed(keys, call.args); });
  resp::ReplyWriter reply(out, session.protocol);
  if (!whole) {
    reply.error(why_view_is_lost(context_.node.state));
    return true;
  }
  Scheduler::Terms terms{.timeout = *timeout_of(*call.spec, call.args)};
  const std::vector<std::string_view> views(args.begin(), args.end());
  for (const std::string_view key : command::keys_of(*call.spec, views))
    terms.keys.emplace_back(key);
  locals_.client(session, reply)
      .block(std::make_shared<StreamWaiter>(context_, reader_, *waiting, std::move(args),
                                            session.protocol),
             std::move(terms));
  return true;
}

Verdict ReadCommands::run_long(Session& session, const Call& call) {
  if (!session.requests.empty()) return Verdict::kWait;
  auto read = std::make_unique<LongRead>();
  read->commands.commands.push_back({call.spec, {call.args.begin(), call.args.end()}});
  read->commands.scripts.with_arguments = answers_.wants_script_arguments(session);
  if (short_reads_.pass_on(session, std::move(read))) return Verdict::kDone;
  return answers_.refuse(session, call, kTooManyLongReads);
}

void ReadCommands::long_read_done(Session& session, const Call& call, LongRead& read) {
  std::string text;
  if (const std::string_view refusal = refusal_of(read, context_.node.state); !refusal.empty()) {
    resp::ReplyWriter(text, session.protocol).error(refusal);
  } else {
    text = std::move(read.commands.data_replies.front());
  }
  context_.stats.keyspace_hits += read.hits;
  context_.stats.keyspace_misses += read.misses;
  answers_.account(session, call, text, read.elapsed);
  const bool waits =
      is_null_reply(text) && wait_for_more(session, call, answers_.output(session).size());
  if (!waits && !session.silent()) session.connection->send_common(std::move(text));
  answers_.account_scripts(session, read.commands.scripts, {read.revision});
  if (session.tracking != nullptr) {
    tracking_.note_read(session, *call.spec, call.args, last_change_of(read.revision));
    end_caching(session, call.spec);
  }
  session.end_skipping();
}

}  // namespace kvorum::server
