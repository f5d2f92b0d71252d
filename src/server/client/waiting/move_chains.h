// MoveChains: lets a client see the moves that its write has woken. Redis serves a chain of blocked
// BLMOVEs before any other command. Here each is a log entry, so the writer's next read waits
// instead. It waits in rounds: each loop finishes the moves that it can try, and another round
// follows if one of them may have woken the next. Moves that wait on other nodes are not known.
// Used by the loop's thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "server/client/scheduler/scheduler.h"
#include "server/session/loop_context.h"

namespace kvorum::server {

class MoveChains {
 public:
  MoveChains(LoopContext& loop, Scheduler& scheduler) : loop_(loop), scheduler_(scheduler) {}

  // Call this before a write is sent.
  void note_write(Session& session, const command::CommandSpec& spec, command::Args args) const;
  // For a session with `woke_moves`. Clears the flag, and suspends its command until the moves are
  // done.
  void wait(Session& session);

  // The tries of this loop's moves. They end in the order in which they were sent.
  void move_sent() { ++sent_; }
  void move_tried() { ++tried_; }
  // Call this after the tries of the turn were sent.
  void finish_turn();

 private:
  struct Reader {
    SessionReference session;
    uint64_t command_end = 0;
    uint64_t links = 0;  // AwaitedMoves::links() when the round began
    size_t loops_missing = 0;
    uint32_t rounds = 0;
  };
  using Report = std::function<void()>;

  void begin_round(const std::shared_ptr<Reader>& reader);
  void loop_done(const std::shared_ptr<Reader>& reader);

  LoopContext& loop_;
  Scheduler& scheduler_;
  uint64_t sent_ = 0;
  uint64_t tried_ = 0;
  std::vector<Report> asked_;                     // in this turn
  std::deque<std::pair<uint64_t, Report>> owed_;  // each is due when `tried_` reaches its number
};

}  // namespace kvorum::server
