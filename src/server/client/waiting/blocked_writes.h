// BlockedWrites: the clients of a loop whose writes wait until a key has something for them
// (BLPOP). Such a write is tried by sending it for replication, where it never waits: it replies
// null if there is nothing. So whoever comes first in the log gets an element, on whichever node it
// waits. It is only tried when this node's data show something for it, and there is room for what
// it handles (WriteBatcher). Otherwise it waits for the next change of its keys. Those who have
// waited longest are tried first, and no more of them than the key can serve. Used by the loop's
// thread only. A try that has not left this node is withdrawn when its client stops waiting.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "command/spec.h"
#include "net/timer.h"
#include "server/client/client_context.h"
#include "server/client/delivery/subscribers.h"
#include "server/client/local_reader.h"
#include "server/client/waiting/move_chains.h"
#include "server/client/write_batcher.h"
#include "server/session/loop_context.h"
#include "state/event.h"
#include "state/keyspace.h"

namespace kvorum::server {

// For how long a read or write of stored keys waits if there is nothing for it; 0: indefinitely.
// nullopt: it does not wait, or its arguments are wrong.
std::optional<std::chrono::milliseconds> timeout_of(const command::CommandSpec& spec,
                                                    command::Args args);

class BlockedWrites {
 public:
  BlockedWrites(LoopContext& loop, LocalReader& reader, WriteBatcher& writes,
                Subscribers& subscribers)
      : loop_(loop),
        reader_(reader),
        writes_(writes),
        subscribers_(subscribers),
        chains_(loop),
        timer_(loop.events, [this] { time_passed(); }),
        poll_timer_(loop.events, [this] { poll(); }) {}

  // Replies to the client's command once there is something for it, or null after its timeout.
  // There must be room for `handled_bytes` (WriteBatcher).
  void start(ClientContext& client, const command::CommandSpec& spec, command::Args args,
             uint64_t handled_bytes);
  // The outcome of a try (WriteTarget::blocked).
  void tried(uint64_t number, const WriteReply& reply);

  // Call this for every change that the feed passes.
  void passed(const command::HistoryEvent& event);
  // The feed skipped changes.
  void gap();
  // There may be room for more tries.
  void resume();
  // Tries the writes whose keys have changed.
  void finish_turn();

  // False if the client does not wait here.
  bool unblock(uint64_t session_id, Unblock how);
  // The client is gone.
  void drop(const Session& session);

  // The node stops: nothing is tried any more.
  void stop();
  // Whether the client's write is in flight, so that it may have taken something.
  bool is_trying(const Session& session) const;

  bool is_awaited(std::string_view key) const { return keys_.contains(std::string(key)); }
  size_t blocked() const { return by_session_.size(); }
  MoveChains& chains() { return chains_; }

 private:
  struct Waiter {
    Deferred deferred;
    SessionReference session;
    const command::CommandSpec* spec = nullptr;
    std::vector<std::string> words;
    std::vector<std::string_view> args = {};  // of `words`
    std::vector<std::string> keys;            // that it waits for
    std::string queue;                        // where it waits at each of them
    std::optional<Monotonic> deadline;
    bool in_flight = false;
    WriteReference write = {};     // while in flight
    std::string tried_key;         // empty: all of its keys
    std::optional<Unblock> ended;  // while in flight
    bool gone = false;             // the client left, or was answered, while in flight
    bool feeds_move = false;       // its try moves to a list at which another move waits
  };
  // In the order in which they began to wait.
  using Waiters = std::map<uint64_t, Waiter>;
  // Those who wait for the same, such as elements of the list, or entries for one consumer group.
  struct Queue {
    std::set<uint64_t> waiters;
    uint64_t in_flight = 0;  // tries for this key alone that take something away
  };
  struct AwaitedKey {
    std::map<std::string, Queue> queues;
    bool touched = false;
  };

  const command::Blocking& blocking(const Waiter& waiter) const {
    return *std::get<command::Write>(waiter.spec->handler).blocking;
  }
  // The first two arguments of a move are its source and its destination.
  bool is_move(const Waiter& waiter) const { return blocking(waiter).only_first_key; }
  // A move within one list leaves the element for the next in line.
  bool takes_away(const Waiter& waiter) const {
    return !is_move(waiter) || waiter.args[1] != waiter.args[2];
  }
  void wait_for_keys(uint64_t number, Waiter& waiter, command::Args args);
  bool is_first(uint64_t number, const Waiter& waiter) const;
  bool may_find_something(const Session& session, const Waiter& waiter, bool first);
  void send(uint64_t number, Waiter& waiter, command::Args args, uint64_t handled_bytes);
  void withdraw(uint64_t number, const Waiter& waiter);
  void withdrawn(uint64_t number);
  void serve(const std::string& key, Queue& queue);
  bool try_key(const std::string& key, uint64_t number, Waiter& waiter);
  uint64_t served_by(const std::string& key, const Waiter& waiter);
  void touch(const std::string& key);
  void touch_keys(const Waiter& waiter);
  void answer(Waiters::iterator waiter, Unblock how);
  void remove(Waiters::iterator waiter);
  void time_passed();
  void set_timer();
  void poll();

  LoopContext& loop_;
  LocalReader& reader_;
  WriteBatcher& writes_;
  Subscribers& subscribers_;
  MoveChains chains_;
  Waiters waiters_;
  uint64_t last_number_ = 0;
  std::unordered_map<uint64_t, uint64_t> by_session_;  // waiters by CLIENT ID
  std::unordered_map<std::string, AwaitedKey> keys_;
  std::vector<std::string> touched_;  // in the order of their changes
  std::vector<std::string> crowded_;  // there was no room for more tries
  std::set<std::pair<Monotonic, uint64_t>> deadlines_;
  net::Timer timer_;
  std::set<uint64_t> polling_;  // waiters; see Blocking::polls_for
  net::Timer poll_timer_;
  bool stopped_ = false;
};

}  // namespace kvorum::server
