// Invalidator: ends invalid sessions as the node, and retries until that has worked. The
// leader acts at once. Other members act a little later, since the leader may lack the port or have
// died. Used by the port's thread.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "frontend/consul/part.h"
#include "net/timer.h"

namespace kvorum::consul {

class Invalidator {
 public:
  // The script verifies a lapse. A failed check counts even if it has passed since.
  enum class Cause : uint8_t { kLapsed, kFailedCheck };
  using HasEnded = std::function<bool(const std::string& id)>;

  Invalidator(Context& context, HasEnded has_ended);

  void add(const std::string& id, Cause cause);

 private:
  void enqueue(const std::string& id, Cause cause, bool is_urgent);
  void send_due();
  void send(const std::string& id, Cause cause);

  Context& context_;
  const HasEnded has_ended_;
  std::multimap<Monotonic, std::string> queue_;
  std::map<std::string, Cause> causes_;  // of the ids in the queue
  size_t running_ = 0;
  Monotonic silent_until_{0};
  net::Timer timer_;
};

}  // namespace kvorum::consul
