#include "server/client/delivery/left_messages.h"

#include <utility>

#include "server/writes/write_batcher.h"

namespace kvorum::server {

void LeftMessages::adopt(Session& session) {
  if (session.requests.in_batch() == 0 || !session.requests.has_open_local()) return;
  queues_.emplace(session.id, std::exchange(session.requests, {}));
}

void LeftMessages::outcome(const WriteTarget& target, const WriteReply& reply) {
  const auto found = queues_.find(target.session_id);
  if (found == queues_.end() || target.request < found->second.first()) return;
  RequestQueue& queue = found->second;
  uint64_t number = target.request + 1 + (has_run(reply) ? 0 : queue.at(target.request).parts);
  for (; number < queue.end() && !breaks_chain(target, reply); ++number) {
    if (queue.at(number).state != OpenRequest::State::kDue) return;
    const QueuedCommand& due = queue.at(number).local->command;
    if (has_flag(*due.spec, command::kFlagPublishes) &&
        channel_refusal(due.args[1], loop_.config()).empty()) {
      publisher_.publish(nullptr, subscribers_, {due.args[1], due.args[2], due.spec == to_shard_},
                         0);
    }
  }
  queues_.erase(found);
}

}  // namespace kvorum::server
