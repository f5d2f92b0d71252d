#include "server/client/dispatch/queued_replies.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "server/client/delivery/client_tracking.h"

namespace kvorum::server {

namespace {

using RequestState = OpenRequest::State;

// It will neither run nor have a reply.
void cancel_request(RequestQueue& queue, OpenRequest& request) {
  queue.set_answered(request);
  request.local.reset();
  request.parts = 0;
}

}  // namespace

void QueuedReplies::outcome(Session& session, const WriteTarget& target, const WriteReply& reply) {
  RequestQueue& queue = session.requests;
  if (!queue.leading.empty()) session.connection->out().append(std::exchange(queue.leading, {}));
  session.pipeline.riding_bytes -= target.riding_bytes;
  // It was skipped with its chain.
  if (target.request < queue.first() || queue.at(target.request).state != RequestState::kInBatch) {
    return;
  }
  if (!reply.failed) session.deadlines.note_progress();
  if (reply.timed_out) session.note_timeout(queue.at(target.request).received);
  // An entry is a read point for all that had arrived before it was proposed.
  if (!reply.failed && !session.login.provisional) {
    uint64_t& granted_to = session.read_point.granted_to;
    granted_to = std::max(granted_to, queue.at(target.request).received);
  }
  if (breaks_chain(target, reply)) {
    go_back(session, target.request);
    // It is answered later, but invalidations may wait for this try.
    WriteTarget unanswered = target;
    unanswered.spec = nullptr;
    take(session, unanswered, reply);
  } else if (reply.riders == nullptr) {
    take(session, target, reply);
  } else {
    const std::optional<WriteReply> replaced = riders_.replacement(session, reply);
    take(session, target, replaced ? *replaced : reply);
  }
  run_due(session, target.request + 1);
  send_answered(session);
}

void QueuedReplies::take(Session& session, const WriteTarget& target, const WriteReply& reply) {
  RequestQueue& queue = session.requests;
  OpenRequest& request = queue.at(target.request);
  queue.set_answered(request);
  for (; request.parts > 0 && !has_run(reply); --request.parts) {
    cancel_request(queue, queue.at(target.request + request.parts));
  }
  if (target.request == queue.first() && request.parts == 0) {
    OpenRequest first = queue.pop();
    return send(session, first, target, reply);
  }
  request.outcome = std::make_unique<OpenRequest::Outcome>(OpenRequest::Outcome{target, reply});
  queue.count(request, sizeof(OpenRequest::Outcome) + reply.bytes.size());
}

// The pop has found nothing, so all behind it were skipped. They are read from the input again,
// and this time the pop blocks.
void QueuedReplies::go_back(Session& session, uint64_t pop) {
  RequestQueue& queue = session.requests;
  scheduler_.cancel(session, Cancel::kGone);  // a suspended request is read again too
  for (uint64_t number = pop; number < queue.end(); ++number) {
    if (number > pop) cancel_request(queue, queue.at(number));
    queue.at(number).after.clear();
  }
  const PopChain::Pop& before =
      *std::ranges::find(session.chain.pops, pop, &PopChain::Pop::request);
  session.chain.length_max = (pop - session.chain.pops.front().request) / 2;
  session.input.next = before.begin;
  session.parser = resp::RequestParser();
  session.pipeline.alone_at = before.end;
  session.pipeline.searched_to = 0;
  session.database = before.database;
  session.reply_mode = ReplyMode::kOn;
  session.end_transaction();
  if (session.tracking != nullptr) session.tracking->caching = false;
}

void QueuedReplies::run_due(Session& session, uint64_t from) {
  RequestQueue& queue = session.requests;
  if (!queue.has_open_local()) return;
  size_t bytes = 0;
  for (uint64_t number = from; number < queue.end(); ++number) {
    OpenRequest& request = queue.at(number);
    if (request.state == RequestState::kInBatch) return;
    if (request.state == RequestState::kDue) bytes += locals_.run_due(session, number, bytes);
  }
}

void QueuedReplies::replied(Session& session, uint64_t number, std::string reply) {
  OpenRequest& request = session.requests.at(number);
  request.local->reply = std::move(reply);
  session.requests.set_answered(request);
  send_answered(session);
}

void QueuedReplies::read_done(Session& session, uint64_t number) {
  OpenRequest& request = session.requests.at(number);
  session.requests.set_answered(request);
  request.outcome = std::make_unique<OpenRequest::Outcome>();
  request.outcome->target.transaction = true;
  run_due(session, number + 1);
  send_answered(session);
}

void QueuedReplies::send_answered(Session& session) {
  RequestQueue& queue = session.requests;
  while (queue.has_answered() && queue.first_open() > queue.first() + queue.front().parts) {
    OpenRequest request = queue.pop();
    for (size_t i = 0; i < request.parts; ++i) {
      OpenRequest part = queue.pop();
      request.commands->local_replies.push_back(std::move(part.local->reply));
      request.after = std::move(part.after);
    }
    if (request.outcome != nullptr) {
      send(session, request, request.outcome->target, request.outcome->reply);
      continue;
    }
    std::string& out = session.connection->out();
    if (request.local != nullptr && !request.silent()) out.append(request.local->reply);
    out.append(request.after);
  }
  if (queue.empty() && session.chain.is_open()) session.chain.close();
}

// While a reply is sent, the session is as it was when the command was read.
void QueuedReplies::send(Session& session, OpenRequest& request, const WriteTarget& target,
                         const WriteReply& reply) {
  const ReplyMode reply_mode = std::exchange(session.reply_mode, request.reply_mode);
  const bool caching =
      session.tracking != nullptr && std::exchange(session.tracking->caching, request.caching);
  if (target.transaction && request.commands != nullptr && has_run(reply)) {
    transactions_.finish(session, std::move(*request.commands), reply);
    if (request.barrier) return;
  } else {
    if (target.spec != nullptr) send_plain(session, target, reply);
    if (session.tracking != nullptr) tracking_.note_answered(session, reply.write);
  }
  session.reply_mode = reply_mode;
  if (session.tracking != nullptr) session.tracking->caching = caching;
  if (!request.after.empty()) session.connection->out().append(request.after);
}

void QueuedReplies::send_plain(Session& session, const WriteTarget& target,
                               const WriteReply& reply) {
  if (!target.silent) answers_.send_of_write(session, reply);
  if (reply.riders != nullptr && !target.transaction) {
    riders_.account(session, reply);
  } else {
    const bool is_error = reply.bytes.starts_with('-');
    if (is_error) context_.stats.note_error(reply.bytes);
    answers_.measure_reply(session, {target.spec, {}}, reply.bytes.size());
    if (!target.transaction) {
      CommandStats& stats = context_.stats.by_command[target.spec];
      stats.note_call(reply.elapsed);
      stats.failed += is_error ? 1 : 0;
    }
  }
  if (reply.scripts == nullptr) return;
  if (target.script != 0) scripts_.note(target.script, *reply.scripts, reply.bytes);
  answers_.account_scripts(session, *reply.scripts, reply.reached);
}

}  // namespace kvorum::server
