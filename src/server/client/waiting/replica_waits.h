// ReplicaWaits: the connections of a client loop that wait in WAIT until more members hold their
// writes. An acknowledged write is already on a majority, so this number only grows when the
// cluster's members change. Used only by the loop's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "base/clock.h"
#include "net/event_loop.h"
#include "net/timer.h"
#include "replica/node_state.h"
#include "server/client/client_context.h"

namespace kvorum::server {

class ReplicaWaits {
 public:
  ReplicaWaits(net::EventLoop& events, const replica::NodeState& state)
      : events_(events), state_(state), timer_(events, [this] { time_passed(); }) {}

  // How many other members hold every acknowledged write.
  int64_t replicas() const { return static_cast<int64_t>(state_.replicas_of_acknowledged.load()); }

  // Members only hold what is on their disks, so these differ in nothing but their replies.
  enum class Command : uint8_t { kWait, kWaitAof };
  void write_reply(Command asked, resp::ReplyWriter& reply) const;

  // Replies to the client's command once `wanted` members hold its writes, or after `timeout` with
  // the number that do. Without a timeout it waits indefinitely.
  void start(ClientContext& client, Command asked, int64_t wanted,
             std::optional<std::chrono::milliseconds> timeout);
  // False if the client does not wait here.
  bool unblock(uint64_t session_id, Unblock how);
  // The client is gone.
  void drop(const Session& session) { remove(session.id); }
  // Call this regularly. Replies to the clients for which enough members hold their writes by now.
  void look_after();

  size_t blocked() const { return waits_.size(); }

 private:
  struct Wait {
    Deferred deferred;
    Command asked = Command::kWait;
    int64_t wanted = 0;
    std::optional<Monotonic> deadline;
  };

  void remove(uint64_t session_id);
  void time_passed();
  void set_timer();

  net::EventLoop& events_;
  const replica::NodeState& state_;
  std::map<uint64_t, Wait> waits_;  // by CLIENT ID
  std::set<std::pair<Monotonic, uint64_t>> deadlines_;
  net::Timer timer_;
};

}  // namespace kvorum::server
