// Session: everything that the server knows about the client behind a connection, in groups that
// each have one owner. Used only by the connection's loop. A command that cannot be answered at
// once waits in `requests`, and nowhere else.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "command/batch.h"
#include "command/executor.h"
#include "config/config.h"
#include "resp/protocol.h"
#include "resp/request_parser.h"
#include "server/session/account.h"
#include "server/session/deadlines.h"
#include "server/session/port_policy.h"
#include "server/session/request_queue.h"
#include "server/session/subscription.h"
#include "server/session/tracking_state.h"
#include "server/session/watched_keys.h"
#include "server/session/watcher.h"

namespace kvorum::net {
class Connection;
}

namespace kvorum::server {

// Positions in a connection's input, in bytes since it was opened.
struct InputPositions {
  uint64_t next = 0;         // start of the next command
  uint64_t command_end = 0;  // end of the current command
  uint64_t received = 0;     // end of what has arrived
  uint64_t kept = 0;         // start of what the connection still holds; see PopChain
  // What has arrived behind the current command. Only valid while that is dispatched.
  std::string_view following;
  bool ended = false;  // the client sends nothing more
};

// What Pipelining knows about a connection.
struct PipelineState {
  // The input was searched up to this position. What ends there is a write, or a command that
  // waits for all before it, or neither.
  uint64_t searched_to = 0;
  enum class Found : uint8_t { kNothing, kWrite, kBarrier };
  Found found = Found::kNothing;
  uint64_t writer_until = 0;  // the connection counts as a writer up to this many commands
  uint64_t alone_at = 0;      // the command that ends here must wait for all before it
  uint64_t riding_bytes = 0;  // the weight of its riders in flight
  // How large a value its writes in flight may have made, and the request that made it.
  uint64_t growth_bytes = 0;
  uint64_t growth_request = 0;
  uint64_t script_stored_at = 0;  // the end of the last command whose script was sent to the log
  bool woke_moves = false;        // see MoveChains
};

// The blocking writes that were sent together with what follows them (command/batch.h). If one
// finds nothing, the session goes back to it. So its input is kept until the batch is answered.
struct PopChain {
  struct Pop {
    uint64_t request = 0;
    uint64_t begin = 0;  // in the input
    uint64_t end = 0;
    uint32_t database = 0;  // of the session then
  };
  uint64_t batch = 0;
  std::vector<Pop> pops;  // empty: there is no chain
  // In requests. What is skipped is logged again, so chains stay short while they keep breaking.
  static constexpr uint64_t kLengthMax = 4096;
  uint64_t length_max = kLengthMax;

  bool is_open() const { return !pops.empty(); }
  void close() {
    pops.clear();
    length_max = std::min(4 * length_max + 1, kLengthMax);
  }
};

// Up to where in its input a connection may read. ReadPoints owns it.
struct ReadPoint {
  uint64_t ask = 0;         // the number of the open question to the leader; 0 if there is none
  uint64_t asked_for = 0;   // what had arrived when that was asked
  uint64_t granted_to = 0;  // commands that end at or before this position may read
  uint64_t linearizable_to = 0;  // the same, without the read points that rest on a lease
  // The command that waits for it, when it began to, and what had arrived by then.
  uint64_t command_end = 0;
  Monotonic waits_since{0};
  uint64_t waits_to = 0;
  bool answered = false;  // by a leader, so only this node was too slow if that wait times out
};

// What CLIENT LIST shows.
struct ClientInfo {
  std::string name;
  std::string library_name;
  std::string library_version;
  std::string address;
  std::string local_address;
  Monotonic connected_at{0};
  std::string_view last_command = "NULL";  // a row's name, or "NULL" as in Redis
  uint64_t commands = 0;
  bool no_touch = false;
  bool follows_redirects = false;  // CLIENT CAPA
};

// What a session takes of the loop's time and memory. InputPacing, MemoryShare and OutputLimits
// each keep one field.
struct Usage {
  // Its input waits for the next turn, or until the client has read earlier replies.
  bool resting = false;
  size_t queued_counted = 0;  // what the loop has counted besides the buffers
  // Since when the output buffer has been above its soft limit; nullopt if it is below.
  std::optional<Monotonic> over_soft_limit_since;
  // When its last wait ended. A client is not idle before it could respond to that.
  Monotonic waited_until{0};
};

// How a planned stop, a promotion or an expulsion ends the session. ConnectionDrain owns it.
struct Departure {
  bool stops_node = false;  // it has sent SHUTDOWN
  // It was told that this node is a replica, and has to reconnect after a promotion.
  bool saw_replica = false;
  bool dismissed = false;  // by that promotion, or by an expulsion: it begins no more commands
  std::optional<Monotonic> output_ended_at;
  std::optional<Monotonic> expelled_at;  // by LoopContext::request_time()
};

// REPLCONF and SYNC.
struct RdbRequest {
  bool wanted = false;
  bool functions_only = false;
  std::function<void()> on_drained;  // set by SYNC; owns the download
};

struct Session {
  uint64_t id = 0;    // CLIENT ID; never reused
  uint32_t slot = 0;  // where the loop stores it
  net::Connection* connection = nullptr;
  const PortPolicy* port = &kDataPort;
  bool closing = false;  // it begins no more commands, and ends once its output is sent

  // What the client has chosen.
  resp::Protocol protocol = resp::Protocol::kResp2;
  uint32_t database = 0;
  Consistency consistency = Consistency::kLease;
  std::optional<uint64_t> max_stale_ms;
  ReplyMode reply_mode = ReplyMode::kOn;
  bool no_evict = false;
  ClientInfo info;

  // RequestProcessor.
  resp::RequestParser parser;
  InputPositions input;
  RequestQueue requests;
  Deadlines deadlines;
  ReadPoint read_point;
  PipelineState pipeline;
  PopChain chain;

  // Transactions.
  QueuedTransaction transaction;
  std::optional<RunningTransaction> running;
  WatchedKeys watched;

  // Users.
  std::shared_ptr<const Account> account;  // before AUTH, that of the default user
  LoginState login;

  // What it receives without asking each time.
  SessionSubscriptions subscriptions;
  Watcher watcher;
  std::unique_ptr<TrackingState> tracking;  // null while CLIENT TRACKING is off
  bool monitor = false;
  RdbRequest rdb;

  Usage usage;
  Departure departure;

  SessionReference reference() const { return {slot, id}; }
  // Where a reply that is known now belongs.
  std::string& output();
  // Adds the current command to `requests`.
  OpenRequest& enqueue(OpenRequest::State state);
  // Whether the client is still to be answered. One that left during a CLIENT PAUSE is not kept
  // until the pause ends, as in Redis.
  bool owes_reply() const {
    const Awaited awaited = requests.awaited();
    return !requests.empty() ||
           subscriptions.awaited_report != SessionSubscriptions::Report::kNone ||
           (awaited != Awaited::kNothing && !(awaited == Awaited::kEndOfPause && input.ended));
  }
  // What it waited for has happened: its input is processed again.
  void resume(Monotonic now);
  void close_now();
  // Closes the connection after sending the remaining output.
  void close_when_flushed();

  // A read point that was granted earlier only applies to the old choice.
  void choose_consistency(Consistency chosen, std::optional<uint64_t> max_stale) {
    consistency = chosen;
    max_stale_ms = max_stale;
    read_point = {};
  }
  // Ends MULTI and WATCH.
  void end_transaction() {
    transaction = {};
    watched.clear();
  }
  // Call this at the end of every command. CLIENT REPLY SKIP only applies to one command.
  void end_skipping() {
    if (reply_mode == ReplyMode::kSkip) reply_mode = ReplyMode::kOn;
    if (reply_mode == ReplyMode::kSkipNext) reply_mode = ReplyMode::kSkip;
  }
  // A request has timed out. The input up to `waited_to` has waited at least as long.
  void note_timeout(uint64_t waited_to = 0) {
    deadlines.stall(input.received);
    deadlines.expire_to(waited_to);
  }
  // As CLIENT GETREDIR shows it.
  int64_t redirect() const {
    return tracking ? static_cast<int64_t>(tracking->options.redirect) : -1;
  }
  // Whether replies are dropped.
  bool silent() const { return is_silent(reply_mode); }
  bool subscribed() const {
    return subscriptions.count() + subscriptions.shard_channels.size() > 0;
  }
};

}  // namespace kvorum::server
