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
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "server/client/client_context.h"
#include "server/client/delivery/subscribers.h"
#include "server/reads/local_reader.h"
#include "server/session/loop_context.h"
#include "server/watch/history_scan.h"
#include "server/watch/stream_questions.h"

namespace kvorum::server {

class StreamReads {
 public:
  StreamReads(LoopContext& loop, Scheduler& scheduler, LocalReader& reader,
              Subscribers& subscribers)
      : loop_(loop), scheduler_(scheduler), reader_(reader), subscribers_(subscribers) {}

  // Replies to the client's command with the answer that `question` makes of what `scan` finds.
  void start(ClientContext& client, HistoryScan scan, std::unique_ptr<StreamQuestion> question);
  // The same, but if there is nothing yet, waits for the next matching change. A timeout of 0 is
  // none.
  void start_blocking(ClientContext& client, HistoryScan scan,
                      std::unique_ptr<ReadQuestion> question, std::chrono::milliseconds timeout);

  // Whether a read may be waiting for an id that this node has not reached.
  bool any_ahead() const { return !ahead_.empty(); }
  // Refuses reads whose id is of another history. See WatchFeed::lose_foreign().
  void refuse_foreign(const storage::AppliedState& state, Monotonic complete_at);
  // Scans the next slice.
  void finish_turn();

 private:
  class Job;

  void serve(const std::shared_ptr<Job>& job, size_t& budget);
  void refuse_compacted(Job& job);
  void count_blocking(bool added);

  LoopContext& loop_;
  Scheduler& scheduler_;
  LocalReader& reader_;
  Subscribers& subscribers_;
  // Both may contain jobs that have ended.
  std::deque<std::shared_ptr<Job>> scanning_;
  std::vector<std::pair<std::shared_ptr<Job>, Monotonic>> ahead_;  // with when each began
  size_t blocking_ = 0;                                            // reads that may block
};

}  // namespace kvorum::server
