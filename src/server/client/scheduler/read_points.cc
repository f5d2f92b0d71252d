#include "server/client/scheduler/read_points.h"

#include <algorithm>
#include <utility>

namespace kvorum::server {

std::string_view ReadPoints::refusal(const Session& session) {
  if (session.read_point.answered) {
    return "TRYAGAIN this node did not catch up with the leader within server.request_timeout_ms; "
           "nothing was read, try again or ask another node";
  }
  return "CLUSTERDOWN no leader answered within server.request_timeout_ms; nothing was read, try "
         "again";
}

void ReadPoints::wait(Session& session, Monotonic until, bool lease) {
  ReadPoint& point = session.read_point;
  const InputPositions& input = session.input;
  const Monotonic now = host_.request_time();
  if (std::exchange(point.command_end, input.command_end) != input.command_end) {
    point.waits_since = session.deadlines.start_of(input.command_end, now);
    point.waits_to = point.waits_since < now ? input.command_end : input.received;
    point.answered &= point.ask != 0;
  }
  if (point.ask == 0) {
    point.ask = ++last_ask_;
    point.asked_for = input.received;
    new_askers_[lease ? 1 : 0].push_back({session.reference(), point.ask});
  }
  const Monotonic left = point.waits_since + host_.request_timeout() - now;
  scheduler_.suspend(session, Awaited::kReadPoint, std::min(until, host_.now() + left));
}

void ReadPoints::check_deadline(Session& session) const {
  ReadPoint& point = session.read_point;
  if (point.command_end == 0 ||
      host_.request_time() < point.waits_since + host_.request_timeout()) {
    return;
  }
  point.ask = point.command_end = 0;
  session.note_timeout(point.waits_to);
}

void ReadPoints::finish_turn() {
  for (const bool lease : {true, false}) {
    std::vector<Asker>& askers = new_askers_[lease ? 1 : 0];
    if (askers.empty()) continue;
    questions_.emplace(++last_context_, Question{std::exchange(askers, {}), lease});
    host_.ask(last_context_, lease);
  }
}

Session* ReadPoints::find(const Asker& asker) {
  Session* const session = host_.find(asker.session);
  return session != nullptr && session->read_point.ask == asker.ask ? session : nullptr;
}

void ReadPoints::answered(uint64_t context, bool granted, raft::Index index) {
  const auto found = questions_.find(context);
  if (found == questions_.end()) return;
  if (!granted) return found->second.granted ? void() : end(context, false);
  found->second.granted = true;
  for (const Asker& asker : found->second.askers) {
    if (Session* const session = find(asker)) session->read_point.answered = true;
  }
  scheduler_.when_applied(index.value(), host_.request_timeout(),
                          [this, context](bool reached) { end(context, reached); });
}

void ReadPoints::end(uint64_t context, bool reached) {
  const auto question = questions_.extract(context);
  if (!question) return;
  const std::vector<Asker>& askers = question.mapped().askers;
  if (!reached) return void(unanswered_.insert(unanswered_.end(), askers.begin(), askers.end()));
  for (const Asker& asker : askers) {
    Session* const session = find(asker);
    if (session == nullptr) continue;
    ReadPoint& point = session->read_point;
    point = {.granted_to = std::max(point.granted_to, point.asked_for),
             .linearizable_to = question.mapped().lease ? point.linearizable_to : point.asked_for};
    session->deadlines.note_progress();
    scheduler_.wake(*session, Awaited::kReadPoint);
  }
}

void ReadPoints::tick() {
  for (const Asker& asker : std::exchange(unanswered_, {})) {
    Session* const session = find(asker);
    if (session == nullptr) continue;
    session->read_point.ask = 0;
    scheduler_.wake(*session, Awaited::kReadPoint);
  }
}

}  // namespace kvorum::server
