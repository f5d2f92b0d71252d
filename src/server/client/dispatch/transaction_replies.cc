#include "server/client/dispatch/transaction_replies.h"

#include <utility>

#include "server/client/delivery/client_tracking.h"
#include "server/client/dispatch/short_reads.h"
#include "server/client/dispatch/transaction_reads.h"

namespace kvorum::server {

bool TransactionReplies::read_done(Session& session, RunningTransaction running,
                                   uint64_t revision) {
  running.note_read_at(revision);
  session.running = std::move(running);
  return assemble(session);
}

void TransactionReplies::long_read_done(Session& session, LongRead& read) {
  std::string text;
  resp::ReplyWriter reply(text, session.protocol);
  if (const std::string_view refusal = refusal_of(read, state_); !refusal.empty()) {
    reply.error(refusal);
  } else if (read.outcome == LongRead::Outcome::kChanged) {
    reply.null_array();
  }
  const std::string_view name = exec_->name;
  answers_.account(session, {exec_, {&name, 1}}, text, read.elapsed);
  if (text.empty()) {
    if (read_done(session, std::move(read.commands), read.revision)) session.end_skipping();
    return;
  }
  if (!session.silent()) session.connection->out().append(text);
  if (session.tracking != nullptr) end_caching(session, exec_);
  session.end_skipping();
}

void TransactionReplies::finish(Session& session, RunningTransaction running,
                                const WriteReply& reply) {
  running.write = reply.write;
  if (!reply.bytes.empty()) running.reached = reply.reached;
  if (reply.scripts != nullptr) running.scripts = *reply.scripts;
  size_t begin = reply.bytes.find('\n') + 1;
  for (const size_t end : reply.element_ends) {
    running.data_replies.emplace_back(reply.bytes.substr(begin, end - begin));
    begin = end;
  }
  for (const uint64_t changes : reply.element_changes) {
    running.data_seen.push_back(seen_after(reply.reached, changes));
  }
  session.running = std::move(running);
  if (assemble(session)) session.end_skipping();
}

void TransactionReplies::local_replied(Session& session, std::string_view reply) {
  const size_t before = session.running->reply.size();
  resp::ReplyWriter writer = locals_.shared_writer(session, session.running->reply);
  writer.raw(reply);
  refuse_if_too_long(writer, before);
  if (assemble(session)) session.end_skipping();
}

// Assembles the array of EXEC's reply. The replies to commands on data are already known. Local
// commands run one by one, and if one replies later, the transaction waits for it. Replies that
// CLIENT REPLY suppresses are left out, even if this cuts the array short, as in Redis. True once
// the reply is complete.
bool TransactionReplies::assemble(Session& session) {
  RunningTransaction& running = *session.running;
  if (running.next == 0 && !session.silent()) {
    resp::ReplyWriter(running.reply, session.protocol).array(running.commands.size());
  }
  while (running.next < running.commands.size()) {
    const QueuedCommand& queued = running.commands[running.next++];
    if (on_data(queued)) {
      const size_t number = running.next_data_reply++;
      // Free it immediately, because it may be large and is copied into the reply.
      const std::string text = std::move(running.data_replies[number]);
      if (!session.silent()) running.reply.append(text);
      if (session.tracking != nullptr)
        tracking_.note_read(session, *queued.spec, queued.views(), running.data_seen[number]);
      continue;
    }
    std::string dropped;
    std::string& out = session.silent() ? dropped : running.reply;
    if (running.local_replies.empty()) {
      locals_.run_queued(session, queued, locals_.shared_writer(session, out));
    } else {
      out.append(running.local_replies[running.next_local_reply++]);
    }
    if (session.requests.is_held_up()) return false;
  }
  answers_.measure_reply(session, {exec_, {}}, running.reply.size());
  answers_.send(session, std::move(running.reply));
  answers_.account_scripts(session, running.scripts, running.reached);
  const WriteReference write = running.write;
  session.running.reset();
  if (session.tracking == nullptr) return true;
  tracking_.note_answered(session, write);
  end_caching(session, exec_);
  return true;
}

}  // namespace kvorum::server
