// PendingReads: the connections whose next read may not run yet at their consistency level. Each
// waits for a read point: the leader returns a read index, and the read runs once this node has
// applied it. All requests of a turn are sent together. A read point covers the input that had
// arrived when it was asked for, no matter what arrives before it is granted. So a busy connection
// is served as well as a quiet one.
//
// Every wait ends with a grant, or with an error after server.request_timeout_ms. Used only by the
// loop's thread, except for awaits().
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "raft/types.h"
#include "server/session/session.h"

namespace kvorum::server {

// What PendingReads needs from its owner, which is the loop or a test.
class PendingReadsHost {
 public:
  virtual ~PendingReadsHost() = default;
  // Asks the raft stage, whose answer is passed to PendingReads::answered().
  virtual void ask(uint64_t context, bool lease) = 0;
  // Null if the session is gone.
  virtual Session* find(uint32_t slot, uint64_t session_id) = 0;
  // Processes the session's input again.
  virtual void resume(Session& session) = 0;
};

class PendingReads {
 public:
  explicit PendingReads(PendingReadsHost& host) : host_(host) {}

  // The session's current command has to wait. The session is resumed once it may read, or once the
  // read is refused (Session::read_point).
  void request(Session& session, Monotonic now);
  // Sends the requests of this turn.
  void finish_turn();
  // The raft stage's answer. A second one may lower the index. The caller must then call applied(),
  // because the applier may have passed `index` before it saw that a read waits for it.
  void answered(uint64_t context, bool granted, raft::Index index);
  // This node has applied everything up to `applied`.
  void applied(raft::Index applied);
  // Call this regularly. Asks again if there was no leader, and refuses reads that have waited too
  // long.
  void look_after(Monotonic now, Monotonic timeout);

  // Whether a read waits until `index`, or one before it, is applied. Any thread.
  bool awaits(raft::Index index) const {
    const uint64_t lowest = lowest_awaited_.load();
    return lowest != 0 && lowest <= index.value();
  }

 private:
  struct Waiting {
    uint32_t slot = 0;
    uint64_t session_id = 0;
    uint64_t request = 0;
  };
  struct Asked {
    uint64_t context = 0;
    std::vector<Waiting> sessions;
  };
  struct Granted {
    raft::Index index;
    uint64_t context = 0;
    Waiting session;
  };

  Session* find(const Waiting& waiting);
  void grant(const Waiting& waiting);
  void lower(uint64_t context, raft::Index index);
  void note_lowest_awaited();
  bool refuse_late(const Waiting& waiting, std::string_view why, Monotonic since_before);

  PendingReadsHost& host_;
  uint64_t last_request_ = 0;
  uint64_t last_context_ = 0;
  std::array<std::vector<Waiting>, 2> requested_;  // in this turn: linearizable, lease
  std::deque<Asked> asked_;
  std::vector<Waiting> unanswered_;          // there was no leader to answer
  std::vector<Granted> granted_;             // the read index is not applied here yet
  std::atomic<uint64_t> lowest_awaited_{0};  // the lowest index in granted_; 0 if there is none
};

// Whether the last request timed out although a leader had answered it.
bool was_only_behind(const ReadPoint& point);

}  // namespace kvorum::server
