#include "server/client/dispatch/local_commands.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "server/client/cluster/earlier_messages.h"
#include "server/client/users/users.h"
#include "server/session/authentication.h"

namespace kvorum::server {

bool LocalCommands::awaits_messages(Session& session, const Call& call) {
  return waits_for_earlier_messages(cluster_, session, *call.spec, call.args);
}

void LocalCommands::run(Session& session, const Call& call) {
  const Monotonic began = answers_.lap();
  std::string& out = answers_.output(session);
  const size_t before = out.size();
  // However low the limit is set, an operator must still be able to see that.
  constexpr size_t kAlwaysBytes = 1 << 20;
  resp::ReplyWriter reply(
      out, session.protocol,
      before + std::max(reply_bytes_max(parts_.context.config()), kAlwaysBytes));
  ClientContext context = client(session, reply);
  std::get<command::Local>(call.spec->handler).run(context, call.args);
  refuse_if_too_long(reply, before);
  if (session.requests.has_long_read()) return;
  answers_.set_lap(began);
  // The buffer may be shorter than before, because output shared with other connections is moved
  // out of it.
  answers_.account(session, call, std::string_view(out).substr(std::min(before, out.size())));
}

void LocalCommands::publish(Session& session, const Call& call) {
  if (session.requests.in_batch() > 0) {
    return enqueue(session, {{call.spec, {call.args.begin(), call.args.end()}}});
  }
  run(session, call);
  if (!session.requests.is_held_up()) return;
  OpenRequest& request = session.requests.back();
  request.barrier = false;
  session.requests.count(
      request, sizeof(OpenRequest) + sizeof(OpenRequest::Local) + call.args.back().size());
}

void LocalCommands::run_queued(Session& session, const QueuedCommand& queued,
                               resp::ReplyWriter reply, uint64_t request) {
  args_.assign(queued.args.begin(), queued.args.end());
  const size_t before = reply.buffer().size();
  // The user may have changed since the command was queued.
  if (!has_flag(*queued.spec, command::kFlagNoAuth) && !is_admitted(session)) {
    return reply.error(kLoginRequired);
  }
  if (const auto denial = users_.check(session, *queued.spec, args_, session.database)) {
    return reply.error("NOPERM " + denial->text(session.account->user.name));
  }
  ClientContext context(session, parts_, reply, request);
  std::get<command::Local>(queued.spec->handler).run(context, args_);
  refuse_if_too_long(reply, before);
}

resp::ReplyWriter LocalCommands::shared_writer(const Session& session, std::string& out,
                                               size_t elsewhere) const {
  constexpr size_t kShortBytes = 128;
  const size_t limit = reply_bytes_max(parts_.context.config());
  return {out, session.protocol,
          std::max(limit - std::min(limit, elsewhere), out.size() + kShortBytes)};
}

void LocalCommands::enqueue(Session& session, OpenRequest::Local local) {
  size_t bytes = sizeof(OpenRequest) + sizeof(local);
  for (const std::string& arg : local.command.args) bytes += sizeof(std::string) + arg.size();
  OpenRequest& request = session.enqueue(OpenRequest::State::kDue);
  request.local = std::make_unique<OpenRequest::Local>(std::move(local));
  session.requests.count(request, bytes);
}

size_t LocalCommands::run_due(Session& session, uint64_t number, size_t earlier) {
  OpenRequest& request = session.requests.at(number);
  OpenRequest::Local& local = *request.local;
  answers_.set_lap(parts_.context.node.clock.monotonic());
  run_queued(session, local.command, shared_writer(session, local.reply, earlier), number);
  if (!local.in_transaction) answers_.account(session, {local.command.spec, args_}, local.reply);
  if (request.state == OpenRequest::State::kDue) session.requests.set_answered(request);
  return local.reply.size();
}

}  // namespace kvorum::server
