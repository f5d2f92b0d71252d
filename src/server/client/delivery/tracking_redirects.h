// TrackingRedirects: takes the invalidations of a connection with CLIENT TRACKING REDIRECT (the
// tracker) to the connection that it named (the receiver), on any loop or node. Used by the loop's
// thread only.
//
// Between nodes they travel in a relay, which numbers them and has a heartbeat. None is lost
// silently: after a gap or a silence, the receiver is told that all keys have changed. A tracker
// whose heartbeats are not confirmed is closed before that, so that it cannot refill the cache.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "net/timer.h"
#include "raft/types.h"
#include "server/session/session.h"

namespace kvorum::server {

class OutputLimits;
struct LoopContext;

class TrackingRedirects {
 public:
  // Puts an invalidation into a connection's output. `keys` is a RESP array; empty for all keys.
  using Write = std::function<void(Session& receiver, const std::string& keys)>;
  TrackingRedirects(LoopContext& loop, OutputLimits& output, Write write);

  // The slot of this loop's connection with this CLIENT ID, if it can be a receiver.
  std::optional<uint32_t> slot_of(uint64_t id) const;

  // A relay gets its id on the tracker's loop, is accepted on the receiver's, and is then opened on
  // the tracker's. It ends automatically unless the tracker redirects to the receiver.
  uint64_t new_relay_id();
  void accept_relay(uint64_t id, SessionReference receiver);
  void open_relay(uint64_t id, SessionReference tracker, raft::NodeId node,
                  SessionReference receiver);

  void deliver(Session& tracker, const std::string& keys);
  void receive(raft::NodeId from, std::string_view note);
  // Sends the notes of this turn.
  void finish_turn();

 private:
  // The first three go to the receiver's node. The others answer them: the receiver is there, is
  // gone, or is gone and has missed an invalidation.
  enum class Kind : uint8_t { kKeys, kBeat, kEnd, kThere, kGone, kMissed };
  struct Record {
    Kind kind = Kind::kBeat;
    uint64_t relay = 0;
    SessionReference receiver;
    uint64_t sent = 0;  // invalidations before this record
    std::string_view keys = {};
  };
  struct Outbound {
    SessionReference tracker;
    raft::NodeId node;
    SessionReference receiver;
    uint64_t sent = 0;
    uint32_t silent_beats = 0;
    bool gone = false;  // the receiver
  };
  struct Inbound {
    SessionReference receiver;
    uint64_t received = 0;
    uint32_t silent_beats = 0;
  };

  void deliver_on_node(Session& tracker, const std::string& keys);
  void broke(SessionReference tracker, uint64_t receiver_id);
  Session* tracker_of(SessionReference tracker, uint64_t receiver_id) const;
  void send(raft::NodeId to, const Record& record);
  void take(raft::NodeId from, const Record& record);
  void take_answer(const Record& record);
  void keep_beating();
  void beat();
  bool beat(uint64_t id, Outbound& relay);

  LoopContext& loop_;
  OutputLimits& output_;
  const Write write_;
  uint64_t random_;
  std::unordered_map<uint64_t, Outbound> outbound_;  // by the relay's id, like `inbound_`
  std::unordered_map<uint64_t, Inbound> inbound_;
  std::unordered_map<uint64_t, uint64_t> relay_of_;  // by the tracker's CLIENT ID
  std::map<raft::NodeId, std::string> notes_;
  net::Timer timer_;
};

}  // namespace kvorum::server
