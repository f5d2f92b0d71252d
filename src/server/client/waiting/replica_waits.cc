#include "server/client/waiting/replica_waits.h"

#include <algorithm>
#include <vector>

namespace kvorum::server {

void ReplicaWaits::write_reply(Command asked, resp::ReplyWriter& reply) const {
  if (asked == Command::kWaitAof) {
    reply.array(2);
    reply.integer(1);
  }
  reply.integer(replicas());
}

void ReplicaWaits::start(ClientContext& client, Command asked, int64_t wanted,
                         std::optional<std::chrono::milliseconds> timeout) {
  const uint64_t session_id = client.session().id;
  client.session().blocked = true;
  std::optional<Monotonic> deadline;
  if (timeout) deadline = events_.now() + std::min(*timeout, kTimeoutMax);
  waits_.emplace(session_id, Wait{client.defer(), asked, wanted, deadline});
  if (!deadline) return;
  deadlines_.emplace(*deadline, session_id);
  set_timer();
}

bool ReplicaWaits::unblock(uint64_t session_id, Unblock how) {
  const auto found = waits_.find(session_id);
  if (found == waits_.end()) return false;
  const Deferred deferred = found->second.deferred;
  const Command asked = found->second.asked;
  remove(session_id);
  deferred.reply([&](resp::ReplyWriter& reply) {
    if (how == Unblock::kError) return reply.error(kUnblocked);
    write_reply(asked, reply);
  });
  return true;
}

void ReplicaWaits::remove(uint64_t session_id) {
  const auto found = waits_.find(session_id);
  if (found == waits_.end()) return;
  if (found->second.deadline) deadlines_.erase({*found->second.deadline, session_id});
  waits_.erase(found);
}

void ReplicaWaits::look_after() {
  std::vector<uint64_t> served;
  for (const auto& [session_id, wait] : waits_) {
    if (wait.wanted <= replicas()) served.push_back(session_id);
  }
  for (const uint64_t session_id : served) unblock(session_id, Unblock::kTimeout);
}

void ReplicaWaits::time_passed() {
  while (!deadlines_.empty() && deadlines_.begin()->first <= events_.now()) {
    unblock(deadlines_.begin()->second, Unblock::kTimeout);
  }
  set_timer();
}

void ReplicaWaits::set_timer() {
  if (deadlines_.empty()) return timer_.cancel();
  const Monotonic left = deadlines_.begin()->first - events_.now();
  timer_.once(std::chrono::ceil<std::chrono::milliseconds>(std::max(left, Monotonic(0))));
}

}  // namespace kvorum::server
