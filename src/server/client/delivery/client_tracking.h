// ClientTracking: the part of a client loop that implements CLIENT TRACKING. It remembers which
// keys tracking connections have read, compares them with the changes that pass, and sends
// invalidations. Used only by the loop's thread.
//
// A client never keeps an outdated value without an invalidation that arrives after the value.
// README.md explains how.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>

#include "command/executor.h"
#include "command/spec.h"
#include "server/client/delivery/expected_reads.h"
#include "server/client/delivery/tracking_redirects.h"
#include "server/session/session.h"
#include "server/watch/tracking.h"
#include "state/history.h"

namespace kvorum::server {

class LocalReader;
class OutputLimits;
class Subscribers;
class WriteBatcher;
struct LoopContext;
struct LoopStats;

class ClientTracking {
 public:
  ClientTracking(LoopContext& loop, LocalReader& reader, const WriteBatcher& writes,
                 OutputLimits& output, Subscribers& subscribers);

  // Whether any connection of this loop uses tracking.
  bool active() const { return table_.active(); }
  // Whether note_executed() has anything to do. Any thread.
  bool wants_writers() const { return wants_writers_.load(std::memory_order_relaxed); }

  // The options must be compatible with each other and with what the session tracks already.
  void start(Session& session, const TrackingOptions& options,
             std::span<const std::string> prefixes);
  // Does nothing for a session that does not use tracking.
  void stop(Session& session);

  // From here on, `session` must use tracking. It was sent the reply to a command that had seen all
  // changes up to `seen`.
  void note_read(Session& session, const command::CommandSpec& spec, command::Args args,
                 EventId seen);
  // The same for keys that count as read.
  void note_keys(Session& session, const std::vector<std::string_view>& keys, EventId seen);
  // The same for keys that are not known. The session is told to forget all that it has cached.
  void note_unknown_reads(Session& session);
  // These commands are about to be added to a batch, and note_read() follows with their reply.
  void expect_reads(RunningTransaction& running);
  // The reply to a write, or to a whole transaction, is in the output.
  void note_answered(Session& session, WriteReference write);

  // A batch of this loop was executed. Must be called before its changes pass and before its
  // replies are delivered.
  void note_executed(uint64_t batch, std::span<const command::ReachedRevision> reached);
  // Call this before changes pass that are read from the history, which may be ahead of
  // note_executed(). Any of them may then come from a write in flight.
  void expect_own_changes();
  // Call this for every change, in order.
  void passed(const command::HistoryEvent& event);
  // Some changes were skipped and are no longer available.
  void lost();
  // Evicts keys, and sends the broadcasts of this turn.
  void finish_turn();

  void count(LoopStats& stats) const;
  TrackingRedirects& redirects() { return redirects_; }

 private:
  // A revision that was made by a connection with tracking.
  struct OwnRevision {
    uint64_t revision = 0;
    uint32_t slot = 0;
    uint64_t session_id = 0;
    WriteReference write;
  };

  // What happened to a key after it was read: no change, a change that its reader was told of or
  // need not be told of, or a change that it must be told of.
  enum class News : uint8_t { kNone, kTold, kUntold };

  Session* writer_of(uint64_t revision);
  void everything_changed();
  News news_of(Session& session, std::string_view key, EventId seen);
  News news_of_expected(Session& session, std::string_view key, ExpectedReads::Key& expected,
                        EventId seen);
  void broadcast();
  void evict();

  // `keys` is a RESP array of keys; empty for all keys.
  void tell(Session& tracker, const std::string& keys);
  void deliver(Session& tracker, const std::string& keys);
  void write(Session& receiver, const std::string& keys);
  void release(Session& session);

  LoopContext& loop_;
  LocalReader& reader_;
  const WriteBatcher& writes_;
  OutputLimits& output_;
  Subscribers& subscribers_;
  TrackingRedirects redirects_;
  Tracking table_;
  std::atomic<bool> wants_writers_{false};
  // All changes up to this one have passed, or were made before anybody used tracking.
  EventId passed_;
  // The last change of the last FLUSHALL. All its keys cause a single invalidation.
  ExpectedReads::Change flushed_;
  ExpectedReads expected_;
  std::deque<OwnRevision> own_;  // ascending; their changes have not passed yet
  uint64_t random_;
};

}  // namespace kvorum::server
