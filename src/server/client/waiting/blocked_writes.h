// BlockedWrites: the clients of a loop whose writes wait until a key has something for them
// (BLPOP). Such a write is tried by sending it for replication, where it never waits: it replies
// null if there is nothing. It is tried when it has its turn (WaitingLines), and there is room for
// what it handles (WriteBatcher). An early try counts on a write that is still in flight, and
// shares its commit. A try that has not left this node is withdrawn when its client stops waiting.
// Used by the loop's thread only.
#pragma once

#include <atomic>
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
#include "base/string_hash.h"
#include "command/spec.h"
#include "net/timer.h"
#include "server/client/client_context.h"
#include "server/client/delivery/subscribers.h"
#include "server/client/local_reader.h"
#include "server/client/waiting/move_chains.h"
#include "server/client/waiting/pushes_in_flight.h"
#include "server/client/waiting/waiter_exchange.h"
#include "server/client/waiting/waiting_lines.h"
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
        lines_(loop.node.identity.run + loop.number,
               [this](const std::string& key) { touch(key); }),
        exchange_(lines_),
        timer_(loop.events, [this] { time_passed(); }),
        poll_timer_(loop.events, [this] { poll(); }) {}

  // Replies to the client's command once there is something for it, or null after its timeout.
  // There must be room for `handled_bytes` (WriteBatcher).
  void start(ClientContext& client, const command::CommandSpec& spec, command::Args args,
             uint64_t handled_bytes);
  // The outcome of a try (WriteTarget::blocked).
  void tried(uint64_t number, const WriteReply& reply);

  // Whether a pop could overtake a client that waits, on any loop or node.
  bool could_overtake(const command::CommandSpec& spec, command::Args args) const;

  // Call this for a write, or for each command of a transaction, just before it is added to the
  // batch. `conditional`: it may not be executed (WATCH, or a pop before it).
  void before_write(const command::CommandSpec& spec, command::Args args, bool conditional) {
    if (in_use_ticks_ > 0) note_write(spec, args, conditional);
  }
  // Call this once it is added. Adds the tries of the waiters that it may serve.
  void after_write() {
    if (!fed_.empty()) serve_fed();
  }

  // A note of another loop's WaiterExchange.
  void receive(std::string_view note) { exchange_.receive(note); }
  // Whether the loop needs a turn when the applied index moves. Any thread.
  bool awaits_applied() const { return awaits_applied_.load(); }
  // Call this every 100 ms.
  void look_after();

  // Call this for every change that the feed passes.
  void passed(const command::HistoryEvent& event);
  // The feed skipped changes.
  void gap();
  // There may be room for more tries.
  void resume();
  // Tries the writes whose keys have changed, and reports its waiters to the other loops.
  void finish_turn();

  // False if the client does not wait here.
  bool unblock(uint64_t session_id, Unblock how);
  // The client is gone.
  void drop(const Session& session);

  // The node stops: nothing is tried any more.
  void stop();
  // Whether the client's write is in flight, so that it may have taken something.
  bool is_trying(const Session& session) const;

  size_t blocked() const { return by_session_.size(); }
  MoveChains& chains() { return chains_; }

 private:
  struct Waiter {
    Deferred deferred;
    SessionReference session;
    const command::CommandSpec* spec = nullptr;
    std::vector<std::string> words;
    std::vector<std::string_view> args = {};  // of `words`
    std::optional<Monotonic> deadline;
    EventId since = {};  // the newest change when it began to wait
    bool in_flight = false;
    WriteReference write = {};     // while in flight
    bool early = false;            // its try counts on a write in flight
    std::optional<Unblock> ended;  // while in flight
    bool gone = false;             // the client left, or was answered, while in flight
    bool feeds_move = false;       // its try moves to a list at which another move waits
  };
  // In the order in which they began to wait.
  using Waiters = std::map<uint64_t, Waiter>;
  using Turn = WaitingLines::Turn;
  // What a try counts on: the view, a push in flight, or a write that may add nothing.
  enum class Basis : uint8_t { kStored, kPush, kGuess };
  struct AwaitedKey {
    size_t waiters = 0;
    bool touched = false;
    // The first entry that a stream got since it had nothing for any waiter.
    std::optional<EventId> first_entry = {};
    // The last batch that may add elements for which no try follows in that batch.
    uint64_t unsettled_batch = 0;
  };
  // What a new waiter finds at its keys.
  struct Finding {
    std::optional<Turn> turn;
    size_t key = 0;        // of the turn
    bool unclear = false;  // a key has another type, or the view was lost
    bool skips = false;    // a key before that of the turn has elements
    EventId newest = {};   // of the view
  };
  // An awaited key that the write which is being added names.
  struct FedKey {
    std::string key;
    bool counted = false;  // in `pushes_`
  };

  const command::Blocking& blocking(const Waiter& waiter) const {
    return *std::get<command::Write>(waiter.spec->handler).blocking;
  }
  // The first two arguments of a move are its source and its destination.
  bool is_move(const Waiter& waiter) const { return blocking(waiter).only_first_key; }
  void try_newcomer(const Session& session, uint64_t number, Waiter& waiter,
                    uint64_t handled_bytes);
  Finding look_at_keys(uint64_t number, const Waiter& waiter);
  void note_write(const command::CommandSpec& spec, command::Args args, bool conditional);
  void serve_fed();
  void send(uint64_t number, Waiter& waiter, command::Args args, uint64_t handled_bytes);
  void withdraw(uint64_t number, const Waiter& waiter);
  void withdrawn(uint64_t number);
  void serve_touched();
  void serve_if_touched(const std::string& key);
  void serve(const std::string& key, uint64_t first, WaitingLines::Supply supply);
  bool try_key(const std::string& key, Turn turn, Basis basis);
  // In key_choice.cc.
  bool may_try(const std::string& key, Turn turn);
  bool has_earlier_key(const std::string& key, uint64_t number);
  std::vector<std::string> words_of_try(const std::string& key, Turn turn) const;
  WaitingLines::Supply supply_of(const std::string& key, const Waiter& waiter, uint64_t stored);
  uint64_t served_by(const std::string& key, const Waiter& waiter);
  void touch(const std::string& key);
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
  WaitingLines lines_;
  WaiterExchange exchange_;
  std::atomic<bool> awaits_applied_{false};
  PushesInFlight pushes_;
  std::vector<FedKey> fed_;
  uint64_t fed_batch_ = 0;  // of the last write that named one
  // To be served again at the end of the turn: fed, but not enough for the next waiter, or that
  // waiter may be served by another key.
  std::set<std::string> short_;
  // Counts down while nobody waits. At 0, writes are no longer examined.
  uint32_t in_use_ticks_ = 0;
  size_t tries_ = 0;            // in flight
  uint64_t stalled_ticks_ = 0;  // for how long tries have been due without an outcome
  Waiters waiters_;
  std::unordered_map<uint64_t, uint64_t> by_session_;  // waiters by CLIENT ID
  std::unordered_map<std::string, AwaitedKey, StringHash, std::equal_to<>> keys_;
  std::vector<std::string> touched_;  // in the order of their changes
  std::vector<std::string> crowded_;  // there was no room for more tries
  std::set<std::pair<Monotonic, uint64_t>> deadlines_;
  net::Timer timer_;
  std::set<uint64_t> polling_;  // waiters; see Blocking::polls_for
  net::Timer poll_timer_;
  bool stopped_ = false;
};

}  // namespace kvorum::server
