#include "server/client/waiting/blocked_reads.h"

#include <algorithm>
#include <chrono>

#include "command/executable.h"
#include "command/table.h"
#include "server/client_memory.h"

namespace kvorum::server {

void BlockedReads::start(ClientContext& client, const command::CommandSpec& spec,
                         std::vector<std::string> args, uint64_t timeout_ms) {
  Session& session = client.session();
  session.blocked = true;
  Waiter waiter{.deferred = client.defer(),
                .spec = &spec,
                .args = std::move(args),
                .keys = {},
                .deadline = {}};
  const std::vector<std::string_view> views(waiter.args.begin(), waiter.args.end());
  for (std::string_view key : command::keys_of(spec, views)) waiter.keys.emplace_back(key);
  for (const std::string& key : waiter.keys) {
    std::set<uint64_t>& waiting = keys_[key];
    if (waiting.empty()) subscribers_.await_key(key);
    waiting.insert(session.id);
  }
  if (timeout_ms > 0) {
    const auto most = static_cast<uint64_t>(kTimeoutMax.count());
    waiter.deadline = loop_.now() + std::chrono::milliseconds(std::min(timeout_ms, most));
    deadlines_.emplace(*waiter.deadline, session.id);
    set_timer();
  }
  waiters_.emplace(session.id, std::move(waiter));
  // Something may have arrived since the client's read, before the changes of the key came here.
  touched_.insert(session.id);
}

// Only reads of streams wait.
void BlockedReads::passed(const command::HistoryEvent& event) {
  using command::NotifyClass;
  const NotifyClass changed = event.kind->notify;
  if (changed != NotifyClass::kStream && changed != NotifyClass::kGeneric) return;
  if (keys_.empty()) return;
  const auto found = keys_.find(std::string(event.key));
  if (found != keys_.end()) touched_.insert(found->second.begin(), found->second.end());
}

void BlockedReads::gap() {
  for (const auto& [session_id, waiter] : waiters_) touched_.insert(session_id);
}

void BlockedReads::finish_turn() {
  for (const uint64_t session_id : std::exchange(touched_, {})) serve(session_id);
}

void BlockedReads::serve(uint64_t session_id) {
  const auto found = waiters_.find(session_id);
  if (found == waiters_.end()) return;
  const Waiter& waiter = found->second;
  const std::vector<std::string_view> args(waiter.args.begin(), waiter.args.end());
  std::string text;
  resp::ReplyWriter reply(text, waiter.deferred.protocol(), reply_bytes_max(loop_.config()));
  const bool whole = reader_.look([&](const command::DataView& view) {
    text.clear();
    command::Keyspace keys(view, reader_.now(loop_.now()), 0);
    const command::WaitingRead* waiting = std::get<command::Read>(waiter.spec->handler).waiting;
    command::run_read({.run = waiting->run_later}, keys, args, reply);
  });
  if (!whole || reply.incomplete()) {
    text.clear();
    resp::ReplyWriter(text, waiter.deferred.protocol())
        .error(whole ? kReplyTooLong : why_view_is_lost(loop_.node.state));
  }
  if (is_null_reply(text)) return;
  const Deferred deferred = waiter.deferred;
  remove(found);
  deferred.complete(std::move(text));
}

bool BlockedReads::unblock(uint64_t session_id, Unblock how) {
  const auto found = waiters_.find(session_id);
  if (found == waiters_.end()) return false;
  const Deferred deferred = found->second.deferred;
  remove(found);
  deferred.reply([how](resp::ReplyWriter& reply) {
    how == Unblock::kError ? reply.error(kUnblocked) : reply.null_array();
  });
  return true;
}

void BlockedReads::drop(const Session& session) {
  const auto found = waiters_.find(session.id);
  if (found != waiters_.end()) remove(found);
}

void BlockedReads::remove(Waiters::iterator waiter) {
  const auto& [session_id, removed] = *waiter;
  for (const std::string& key : removed.keys) {
    const auto waiting = keys_.find(key);
    if (waiting == keys_.end()) continue;  // the command names it twice
    waiting->second.erase(session_id);
    if (!waiting->second.empty()) continue;
    keys_.erase(waiting);
    subscribers_.release_key(key);
  }
  if (removed.deadline) deadlines_.erase({*removed.deadline, session_id});
  waiters_.erase(waiter);
}

void BlockedReads::time_passed() {
  while (!deadlines_.empty() && deadlines_.begin()->first <= loop_.now()) {
    unblock(deadlines_.begin()->second, Unblock::kTimeout);
  }
  set_timer();
}

void BlockedReads::set_timer() {
  if (deadlines_.empty()) return timer_.cancel();
  const Monotonic left = deadlines_.begin()->first - loop_.now();
  timer_.once(std::chrono::ceil<std::chrono::milliseconds>(std::max(left, Monotonic(0))));
}

}  // namespace kvorum::server
