#include "server/client/waiting/waits.h"

namespace kvorum::server {

void Waits::resume(const SessionReference& waiting) {
  Session* session = loop_.sessions.find(waiting);
  if (session == nullptr) return;
  session->waits = session->paused = false;
  session->resume(loop_.now());
}

void Waits::resume(std::vector<SessionReference>& waiting) {
  for (const SessionReference& session : std::exchange(waiting, {})) resume(session);
}

void Waits::wait_for_unpause(Session& session) {
  session.paused = true;
  wait(session, paused_);
}

bool Waits::has_waited(Session& session, std::chrono::milliseconds timeout) {
  Timeout& known = timeouts_[session.id];
  if (known.command_end != session.input.command_end) {
    known = {session.reference(), session.input.command_end, loop_.now() + timeout};
  }
  return loop_.now() >= known.at;
}

void Waits::resume_timed_out() {
  std::erase_if(timeouts_, [this](const auto& entry) {
    const Timeout& timeout = entry.second;
    Session* session = loop_.sessions.find(timeout.session);
    if (session == nullptr || session->input.next >= timeout.command_end) return true;
    if (loop_.now() >= timeout.at) session->resume(loop_.now());
    return false;
  });
}

void Waits::limit_time(const Deferred& deferred) {
  time_limits_.emplace_back(loop_.patient_now(), deferred);
}

void Waits::end_overdue() {
  constexpr std::chrono::seconds kWithoutProgress{30};
  constexpr std::chrono::hours kAtMost{2};  // enough to copy and verify a large backup
  if (time_limits_.empty()) return;
  const Monotonic now = loop_.patient_now();
  const uint64_t steps = loop_.node.state.store_steps.load() + loop_.node.state.backup_steps.load();
  if (std::exchange(disk_steps_, steps) != steps) disk_worked_at_ = now;
  const Monotonic hang = std::max<Monotonic>(
      kWithoutProgress, std::chrono::milliseconds(loop_.config().server.request_timeout_ms));
  const Monotonic patience = now - disk_worked_at_ >= hang ? hang : kAtMost;
  for (; !time_limits_.empty() && now - time_limits_.front().first >= patience;
       time_limits_.pop_front()) {
    time_limits_.front().second.reply([](resp::ReplyWriter& reply) {
      reply.error(
          "UNCERTAIN the disk has not done this in time, and may still do it: see "
          "rdb_bgsave_in_progress in INFO, and the disk");
    });
  }
}

void Waits::look_after() {
  end_overdue();
  resume_timed_out();
  logins_.look_after();
  const int64_t paused_until = loop_.node.paused_until_ns.load();
  if (paused_until == 0 || loop_.node.clock.monotonic().count() >= paused_until) unpause();
}

}  // namespace kvorum::server
