// StreamReads: the commands of a client loop that read the history of changes as a stream. Each has
// a scan, and its client waits. In every turn the scans advance by a slice, one after the other. If
// an XREAD that may block has found nothing, it then gets the next changes of its keys as they
// pass.
//
// A read only blocks after it has seen everything that the feed has passed, so it misses nothing in
// between. Used only by the loop's thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "net/timer.h"
#include "server/client/client_context.h"
#include "server/client/delivery/subscribers.h"
#include "server/client/local_reader.h"
#include "server/session/loop_context.h"
#include "server/watch/history_scan.h"
#include "server/watch/pubsub.h"
#include "server/watch/stream_questions.h"
#include "state/history.h"

namespace kvorum::server {

class StreamReads {
 public:
  StreamReads(LoopContext& loop, LocalReader& reader, Subscribers& subscribers)
      : loop_(loop),
        reader_(reader),
        subscribers_(subscribers),
        timer_(loop.events, [this] { time_passed(); }) {}

  // Replies to the client's command with the answer that `question` makes of what `scan` finds.
  void start(ClientContext& client, HistoryScan scan, std::unique_ptr<StreamQuestion> question);
  // The same, but if there is nothing yet, waits up to `timeout` for the next matching change.
  // Without a timeout it waits indefinitely.
  void start_blocking(ClientContext& client, HistoryScan scan,
                      std::unique_ptr<ReadQuestion> question,
                      std::optional<std::chrono::milliseconds> timeout);

  // Call this for every change that the feed passes.
  void passed(const command::HistoryEvent& event);
  // The feed skipped changes that are no longer available.
  void gap();
  // Whether a read may be waiting for an id that this node has not reached.
  bool any_ahead() const { return !ahead_.empty(); }
  // Refuses reads whose id is of another history. See WatchFeed::lose_foreign().
  void refuse_foreign(const storage::AppliedState& state, Monotonic complete_at);

  // Scans the next slice, and sends the replies that are ready.
  void finish_turn();

  // False if the client does not wait in a read that may block.
  bool unblock(uint64_t session_id, Unblock how);
  // Makes a read that may block reply with what there is, instead of waiting any longer.
  void stop_blocking(const Session& session);
  // The client is gone.
  void drop(const Session& session) { remove(session.id); }

  size_t blocked() const { return blocked_; }

 private:
  struct Job {
    Deferred deferred;
    HistoryScan scan;
    std::unique_ptr<StreamQuestion> question;
    // For a read that may block: its question and its deadline. Without a deadline it waits
    // indefinitely.
    ReadQuestion* read = nullptr;
    std::optional<Monotonic> deadline = std::nullopt;
    bool blocked = false;
    bool ready = false;  // has found something while it was blocked
  };
  using Jobs = std::unordered_map<uint64_t, Job>;  // by CLIENT ID

  void add(Session& session, Job job);
  void serve(uint64_t session_id, size_t& budget);
  bool may_block(const Job& job) const;
  void block(uint64_t session_id, Job& job);
  void wake(uint64_t session_id, Job& job);
  void answer(uint64_t session_id);
  void refuse(uint64_t session_id, std::string_view error);
  void finish(uint64_t session_id, std::string reply);
  void remove(uint64_t session_id);
  void time_passed();
  void set_timer();

  LoopContext& loop_;
  LocalReader& reader_;
  Subscribers& subscribers_;
  Jobs jobs_;
  std::unordered_map<uint64_t, Monotonic> ahead_;  // by CLIENT ID: when the read began
  std::deque<uint64_t> scanning_;  // in the order of their turns; may contain finished ones
  std::vector<uint64_t> ready_;    // may contain finished ones
  size_t blocking_ = 0;            // reads that may block
  size_t blocked_ = 0;
  PubSub awaited_;                                      // the names that blocked reads wait for
  std::set<std::pair<Monotonic, uint64_t>> deadlines_;  // of blocked reads
  net::Timer timer_;
};

}  // namespace kvorum::server
