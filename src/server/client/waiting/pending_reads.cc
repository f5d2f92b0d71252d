#include "server/client/waiting/pending_reads.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {

namespace {

constexpr std::string_view kNoLeader =
    "CLUSTERDOWN no leader answered within server.request_timeout_ms; nothing was read, try again";
constexpr std::string_view kBehind =
    "TRYAGAIN this node did not catch up with the leader within server.request_timeout_ms; nothing "
    "was read, try again or ask another node";

}  // namespace

bool was_only_behind(const ReadPoint& point) {
  return point.refusal == kBehind;
}

Session* PendingReads::find(const Waiting& waiting) {
  Session* session = host_.find(waiting.slot, waiting.session_id);
  return session != nullptr && session->read_point.request == waiting.request ? session : nullptr;
}

void PendingReads::request(Session& session, Monotonic now) {
  ReadPoint& point = session.read_point;
  if (point.request != 0) return;
  point.request = ++last_request_;
  point.asked_for = session.input.received;
  if (!point.waits_since) {
    point.waits_since = now;
    point.waits_to = session.input.received;
  }
  const bool lease = session.consistency == Consistency::kLease;
  requested_[lease ? 1 : 0].push_back({session.slot, session.id, point.request});
}

void PendingReads::finish_turn() {
  for (const bool lease : {true, false}) {
    std::vector<Waiting>& sessions = requested_[lease ? 1 : 0];
    if (sessions.empty()) continue;
    const uint64_t context = ++last_context_;
    asked_.push_back({context, std::exchange(sessions, {})});
    host_.ask(context, lease);
  }
}

void PendingReads::answered(uint64_t context, bool granted, raft::Index index) {
  const auto asked = std::ranges::find(asked_, context, &Asked::context);
  if (asked == asked_.end()) {
    if (granted) lower(context, index);
    return;
  }
  const std::vector<Waiting> sessions = std::move(asked->sessions);
  asked_.erase(asked);
  if (!granted) {
    unanswered_.insert(unanswered_.end(), sessions.begin(), sessions.end());
    return;
  }
  for (const Waiting& session : sessions) granted_.push_back({index, context, session});
  note_lowest_awaited();
}

void PendingReads::lower(uint64_t context, raft::Index index) {
  for (Granted& read : granted_) {
    if (read.context == context) read.index = std::min(read.index, index);
  }
  note_lowest_awaited();
}

void PendingReads::applied(raft::Index applied) {
  const auto ready = std::partition(granted_.begin(), granted_.end(),
                                    [&](const Granted& read) { return read.index > applied; });
  const std::vector<Granted> reads(ready, granted_.end());
  granted_.erase(ready, granted_.end());
  note_lowest_awaited();
  for (const Granted& read : reads) grant(read.session);
}

void PendingReads::note_lowest_awaited() {
  uint64_t lowest = 0;
  for (const Granted& read : granted_) {
    if (lowest == 0 || read.index.value() < lowest) lowest = read.index.value();
  }
  lowest_awaited_.store(lowest);
}

void PendingReads::grant(const Waiting& waiting) {
  Session* session = find(waiting);
  if (session == nullptr) return;
  ReadPoint& point = session->read_point;
  point.request = 0;
  point.waits_since.reset();
  point.granted_to = point.asked_for;
  host_.resume(*session);
}

// True if the session no longer waits for this request.
bool PendingReads::refuse_late(const Waiting& waiting, std::string_view why,
                               Monotonic since_before) {
  Session* session = find(waiting);
  if (session == nullptr) return true;
  ReadPoint& point = session->read_point;
  if (*point.waits_since > since_before) return false;
  point.request = 0;
  point.waits_since.reset();
  point.refused_to = point.waits_to;
  point.refusal = why;
  host_.resume(*session);
  return true;
}

void PendingReads::look_after(Monotonic now, Monotonic timeout) {
  const Monotonic since_before = now - timeout;
  std::erase_if(granted_, [&](const Granted& read) {
    return refuse_late(read.session, kBehind, since_before);
  });
  note_lowest_awaited();
  for (Asked& asked : asked_) {
    std::erase_if(asked.sessions, [&](const Waiting& session) {
      return refuse_late(session, kNoLeader, since_before);
    });
  }
  for (const Waiting& waiting : std::exchange(unanswered_, {})) {
    if (refuse_late(waiting, kNoLeader, since_before)) continue;
    // The session asks again if it still has to.
    Session& session = *find(waiting);
    session.read_point.request = 0;
    host_.resume(session);
  }
}

}  // namespace kvorum::server
