// Session: everything that the server knows about the client behind a connection. Used only by the
// connection's loop. All commands wait in the same way: a command that cannot run yet stays in the
// input, and is tried again when what it waits for has happened.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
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

// When a login may be answered.
enum class LoginTurn : uint8_t { kNow, kLater, kNever };

// Positions in a connection's input, in bytes since it was opened.
struct InputPositions {
  uint64_t next = 0;         // start of the next command
  uint64_t command_end = 0;  // end of the current command
  uint64_t received = 0;     // end of what has arrived
  uint64_t kept = 0;         // start of what the connection still holds; see PopChain
  // What has arrived behind the current command. Only valid while that is dispatched.
  std::string_view following;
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

// Up to where in its input a connection may read (see PendingReads).
struct ReadPoint {
  uint64_t request = 0;     // the number of the pending request; 0 if there is none
  uint64_t asked_for = 0;   // what had arrived when that request was made
  uint64_t granted_to = 0;  // commands that end at or before this position may read
  // When the oldest command that still waits for its read point first asked for it, and what had
  // arrived by then.
  std::optional<Monotonic> waits_since;
  uint64_t waits_to = 0;
  // Commands that end at or before this position have waited too long, and why they are refused.
  uint64_t refused_to = 0;
  std::string_view refusal;
};

// REPLCONF and SYNC.
struct RdbRequest {
  bool wanted = false;
  bool functions_only = false;
  std::function<void()> on_drained;  // set by SYNC; owns the download
};

// Refers to a session that may end in the meantime.
struct SessionReference {
  uint32_t slot = 0;
  uint64_t session_id = 0;
};

struct Session {
  uint64_t id = 0;    // CLIENT ID; never reused
  uint32_t slot = 0;  // where the loop stores it
  SessionReference reference() const { return {slot, id}; }
  net::Connection* connection = nullptr;
  resp::RequestParser parser;
  resp::Protocol protocol = resp::Protocol::kResp2;
  const PortPolicy* port = &kDataPort;

  uint32_t database = 0;

  std::shared_ptr<const Account> account;  // before AUTH, that of the default user
  // FETCHALL leaves out what the user may not read. So a copy that a watch continues is outdated
  // once the user may read more or less.
  enum class Listing : uint8_t { kNone, kCurrent, kOutdated };
  Listing listing = Listing::kNone;
  bool authenticated = false;
  std::unique_ptr<RecentLogin> recent_login;
  bool let_in = false;  // it sent commands while no password was required
  // It connected while this node did not know yet whether the cluster requires a password.
  bool provisional = false;
  bool certificate_pending = false;  // its certificate may still log it in
  std::string name;
  std::string library_name;
  std::string library_version;
  std::string address;
  std::string local_address;
  Monotonic connected_at{0};
  std::string_view last_command = "NULL";  // a row's name, or "NULL" as in Redis
  uint64_t commands = 0;

  Consistency consistency = Consistency::kLease;
  std::optional<uint64_t> max_stale_ms;
  ReplyMode reply_mode = ReplyMode::kOn;
  bool no_evict = false;
  bool no_touch = false;
  bool follows_redirects = false;  // CLIENT CAPA
  bool monitor = false;
  bool input_ended = false;  // the client sends nothing more
  bool waits = false;        // is on one of the loop's waiting lists
  bool paused = false;       // is on the waiting list of CLIENT PAUSE
  bool closing = false;      // close once the output buffer is sent; no more input
  bool stops_node = false;   // it has sent SHUTDOWN
  // It was told that this node is a replica, and has to reconnect after a promotion (WindDown).
  bool saw_replica = false;
  bool dismissed = false;  // that has happened, so it begins no more commands
  // The next command waits for the next turn, or until the client has read earlier replies.
  bool resting = false;
  // The last login that had to wait: where it ends in the input, and what LoginQueue has decided.
  uint64_t login_end = 0;
  LoginTurn login_turn = LoginTurn::kNow;
  // When the last thing that it had waited for happened. A client is not idle before it could
  // respond to that.
  Monotonic waited_until{0};

  RequestQueue requests;
  PipelineState pipeline;
  PopChain chain;
  // Where a reply that is known now belongs.
  std::string& output();
  // Adds the current command to `requests`.
  OpenRequest& enqueue(OpenRequest::State state);
  // A command was accepted that will be answered later (Deferred). Nothing else runs until then,
  // and `requests` is empty.
  bool deferred = false;
  uint64_t deferral = 0;  // the number of the latest such command
  bool deferred_silent = false;
  void defer();
  // Not null while the deferred command is in LongReads.
  std::shared_ptr<const void> long_read;
  // The deferred command waits for something that may never happen (WAIT, XREAD BLOCK). It also
  // ends with CLIENT UNBLOCK, or when the client disconnects.
  bool blocked = false;
  bool woke_moves = false;  // see MoveChains
  InputPositions input;
  ReadPoint read_point;
  uint64_t script_stored_at = 0;  // the end of the last command whose script was sent to the log
  // Whether the client is still to be answered. One that left during a CLIENT PAUSE is not kept
  // until the pause ends, as in Redis.
  bool owes_reply() const {
    return !requests.empty() || deferred || read_point.request != 0 ||
           awaited_report != Report::kNone || awaits_messages ||
           (waits && !(paused && input_ended));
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

  QueuedTransaction transaction;
  std::optional<RunningTransaction> running;
  WatchedKeys watched;
  // WATCH was refused. If the client ignores this error, EXEC must not run without checking the
  // keys.
  bool watch_refused = false;
  void unwatch() {
    watched.clear();
    watch_refused = false;
  }
  // Ends MULTI and WATCH.
  void end_transaction() {
    transaction = {};
    unwatch();
  }

  // Ordered, so that UNSUBSCRIBE without names confirms them in a stable order.
  using Subscriptions = std::map<std::string, Subscription, std::less<>>;
  Subscriptions channels;
  Subscriptions patterns;
  Subscriptions shard_channels;
  size_t subscription_bytes = 0;  // of all subscriptions, approximately
  size_t compared_patterns = 0;   // see PatternIndex
  // Its output is held until a report has counted its subscriptions (SubscriberReports).
  enum class Report : uint8_t { kNone, kNext, kInFlight };
  Report awaited_report = Report::kNone;
  // What other nodes had published when the input arrived up to here has been delivered.
  uint64_t messages_arrived_to = 0;
  bool awaits_messages = false;
  Watcher watcher;
  RdbRequest rdb;
  std::unique_ptr<TrackingState> tracking;  // null while CLIENT TRACKING is off
  size_t subscriptions() const { return channels.size() + patterns.size(); }
  // Call this at the end of every command. CLIENT REPLY SKIP only applies to one command.
  void end_skipping() {
    if (reply_mode == ReplyMode::kSkip) reply_mode = ReplyMode::kOn;
    if (reply_mode == ReplyMode::kSkipNext) reply_mode = ReplyMode::kSkip;
  }
  // Whether replies are dropped.
  bool silent() const { return is_silent(reply_mode); }
  bool subscribed() const { return subscriptions() + shard_channels.size() > 0; }

  size_t queued_counted = 0;  // what the loop has counted besides the buffers (MemoryShare)
  // Events appended to the output since it was last empty.
  uint64_t events_unsent = 0;
  // For a watcher that waits for room: what its connection had sent at its last progress, and when
  // that was.
  uint64_t sent_seen = 0;
  Monotonic unsent_since{0};
  // Since when the output buffer has been above its soft limit; nullopt if it is below.
  std::optional<Monotonic> over_soft_limit_since;
};

}  // namespace kvorum::server
