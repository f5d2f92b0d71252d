// BlockedReads: the clients of a loop whose reads wait until a key has something for them (XREAD
// BLOCK). Such a read runs again when one of its keys has changed. Used by the loop's thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "command/spec.h"
#include "net/timer.h"
#include "server/client/client_context.h"
#include "server/client/delivery/subscribers.h"
#include "server/client/local_reader.h"
#include "server/session/loop_context.h"
#include "state/event.h"

namespace kvorum::server {

class BlockedReads {
 public:
  BlockedReads(LoopContext& loop, LocalReader& reader, Subscribers& subscribers)
      : loop_(loop),
        reader_(reader),
        subscribers_(subscribers),
        timer_(loop.events, [this] { time_passed(); }) {}

  // For a read that has found nothing. Replies to the client's command once there is something for
  // it, or null after its timeout (0: never). `args` are those of WaitingRead::resumed.
  void start(ClientContext& client, const command::CommandSpec& spec, std::vector<std::string> args,
             uint64_t timeout_ms);

  // Call this for every change that the feed passes.
  void passed(const command::HistoryEvent& event);
  // The feed skipped changes.
  void gap();
  // Runs the reads whose keys have changed.
  void finish_turn();

  // False if the client does not wait here.
  bool unblock(uint64_t session_id, Unblock how);
  // The client is gone.
  void drop(const Session& session);

  size_t blocked() const { return waiters_.size(); }

 private:
  struct Waiter {
    Deferred deferred;
    const command::CommandSpec* spec = nullptr;
    std::vector<std::string> args;
    std::vector<std::string> keys;
    std::optional<Monotonic> deadline;
  };
  using Waiters = std::map<uint64_t, Waiter>;  // by CLIENT ID

  void serve(uint64_t session_id);
  void remove(Waiters::iterator waiter);
  void time_passed();
  void set_timer();

  LoopContext& loop_;
  LocalReader& reader_;
  Subscribers& subscribers_;
  Waiters waiters_;
  std::unordered_map<std::string, std::set<uint64_t>> keys_;  // who waits for them
  std::set<uint64_t> touched_;                                // whose keys have changed
  std::set<std::pair<Monotonic, uint64_t>> deadlines_;
  net::Timer timer_;
};

}  // namespace kvorum::server
