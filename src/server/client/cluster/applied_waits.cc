#include "server/client/cluster/applied_waits.h"

#include <chrono>
#include <utility>

namespace kvorum::server {

void AppliedWaits::wait(uint64_t index, std::function<void()> then) {
  // Shorter than the patience of Surveys, so that a member that lags does not count as silent.
  constexpr std::chrono::milliseconds kPatience{700};
  waiting_.push_back({index, loop_.now() + kPatience, std::move(then)});
  // First, because the applier may pass the index before it sees this.
  any_.store(true);
  look();
}

void AppliedWaits::look() {
  const uint64_t applied = loop_.node.state.applied_index.load();
  while (!waiting_.empty()) {
    if (applied < waiting_.front().index && applied >= missed_index_) {
      if (loop_.now() < waiting_.front().deadline) return;
      missed_index_ = waiting_.front().index;
    }
    const std::function<void()> then = std::move(waiting_.front().then);
    waiting_.pop_front();
    then();
  }
  any_.store(false);
}

}  // namespace kvorum::server
