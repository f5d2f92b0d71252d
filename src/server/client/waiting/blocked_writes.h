// BlockedWrites: the clients of a loop whose writes wait until a key has something for them
// (BLPOP). Such a write is tried by sending it for replication, where it never waits: it replies
// null if there is nothing. It is tried when it gets an offer (WaitingLines), and there is room for
// what it handles (WriteBatcher). An optimistic try counts on a write that is still in flight, and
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
#include <vector>

#include "command/spec.h"
#include "server/client/client_context.h"
#include "server/client/waiting/move_chains.h"
#include "server/client/waiting/pushes_in_flight.h"
#include "server/client/waiting/waiter_exchange.h"
#include "server/client/waiting/waiting_lines.h"
#include "server/reads/local_reader.h"
#include "server/session/loop_context.h"
#include "server/writes/write_batcher.h"
#include "state/keyspace.h"

namespace kvorum::server {

// For how long a read or write of stored keys waits if there is nothing for it; 0: indefinitely.
// nullopt: it does not wait, or its arguments are wrong.
std::optional<std::chrono::milliseconds> timeout_of(const command::CommandSpec& spec,
                                                    command::Args args);

class BlockedWrites {
 public:
  BlockedWrites(LoopContext& loop, Scheduler& scheduler, LocalReader& reader, WriteBatcher& writes)
      : loop_(loop),
        scheduler_(scheduler),
        keys_(scheduler.keys()),
        reader_(reader),
        writes_(writes),
        chains_(loop, scheduler),
        lines_(loop.node.identity.run + loop.number,
               [this](const std::string& key) { keys_.set_ready(key); }),
        exchange_(lines_) {}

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
  void tick();

  // There may be room for more tries.
  void resume();
  // Tries the writes whose keys have changed, and reports its waiters to the other loops.
  void finish_turn();

  // The node stops: nothing is tried any more.
  void stop();
  // The CLIENT IDs of those whose write is in flight, so that it may have taken something.
  std::set<uint64_t> trying_sessions() const;

  MoveChains& chains() { return chains_; }

 private:
  class Ticket;
  // It stays while its try is in flight, also if its request has ended.
  struct Taker {
    RequestId request;
    resp::Protocol protocol = resp::Protocol::kResp2;
    const command::CommandSpec* spec = nullptr;
    std::vector<std::string> words;
    std::vector<std::string_view> args = {};  // of `words`
    EventId since = {};                       // the newest change when it began to wait
    bool in_flight = false;
    WriteReference write = {};  // while in flight
    bool optimistic = false;    // its try counts on a write in flight
    bool cancelled = false;     // while in flight
    bool withdrawn = false;     // the try will have no effect
    bool feeds_move = false;    // its try moves to a list at which another move waits
  };
  // By their numbers in the lines.
  using Takers = std::map<uint64_t, Taker>;
  using Offer = WaitingLines::Offer;
  // What a try counts on: the view, a push in flight, or a write that may add nothing.
  enum class Basis : uint8_t { kStored, kPush, kGuess };
  // What a new waiter finds at its keys.
  struct Finding {
    std::optional<Offer> offer;
    size_t key = 0;        // of the offer
    bool unclear = false;  // a key has another type, or the view was lost
    bool skips = false;    // a key before that of the offer has elements
    EventId newest = {};   // of the view
  };
  // An awaited key that the write which is being added names.
  struct FedKey {
    std::string key;
    bool counted = false;  // in `pushes_`
  };

  const command::Blocking& blocking(const Taker& taker) const {
    return *std::get<command::Write>(taker.spec->handler).blocking;
  }
  // The first two arguments of a move are its source and its destination.
  bool is_move(const Taker& taker) const { return blocking(taker).only_first_key; }
  void try_newcomer(const Session& session, uint64_t number, Taker& taker, uint64_t handled_bytes);
  Finding look_at_keys(uint64_t number, const Taker& taker);
  void note_write(const command::CommandSpec& spec, command::Args args, bool conditional);
  void serve_fed();
  void send(uint64_t number, Taker& taker, command::Args args, uint64_t handled_bytes);
  void withdraw(uint64_t number, const Taker& taker);
  void serve_ready();
  void serve_if_ready(const std::string& key);
  void serve(const std::string& key, uint64_t first, WaitingLines::Supply supply);
  bool try_key(const std::string& key, Offer offer, Basis basis);
  // In key_choice.cc.
  bool may_try(const std::string& key, Offer offer);
  bool has_earlier_key(const std::string& key, uint64_t number);
  std::vector<std::string> words_of_try(const std::string& key, Offer offer) const;
  WaitingLines::Supply supply_of(const std::string& key, const Taker& taker, uint64_t stored);
  uint64_t served_by(const std::string& key, const Taker& taker);
  bool stop(uint64_t number);
  void remove(Takers::iterator taker);

  LoopContext& loop_;
  Scheduler& scheduler_;
  AwaitedKeys& keys_;
  LocalReader& reader_;
  WriteBatcher& writes_;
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
  Takers takers_;
  std::vector<std::string> crowded_;  // there was no room for more tries
  bool stopped_ = false;
};

}  // namespace kvorum::server
