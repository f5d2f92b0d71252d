// LongReads: runs the reads that would keep a client loop busy for too long. Such a read visits
// very many elements or keys. The loop that notices this (ReadBudget) passes the read to this pool
// of threads, each with a view of its own, and gets it back with the replies. A connection waits
// for its read, so it has at most one here, and all begin in the order in which they arrived.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/mailbox.h"
#include "base/waker.h"
#include "config/runtime_settings.h"
#include "replica/stage_messages.h"
#include "resp/protocol.h"
#include "server/reads/local_reader.h"
#include "server/session/session.h"
#include "server/watch/miss_notices.h"
#include "state/keyspace.h"

namespace kvorum::server {

class LoopMailbox;

// One command, or a transaction that only reads.
struct LongRead {
  enum class Outcome : uint8_t {
    kRead,
    kChanged,   // a watched key has changed, so nothing was read
    kViewLost,  // see LocalReader::look
    kOverdue,   // it has waited too long for others
  };

  LoopMailbox* loop = nullptr;
  SessionReference session;
  std::shared_ptr<const Account> account;
  std::weak_ptr<const void> client;  // expires when the session ends
  Monotonic since{0};                // when the loop passed it on

  resp::Protocol protocol = resp::Protocol::kResp2;
  std::vector<resp::Protocol> protocols;  // see data_protocols
  std::vector<command::Watched> watched;
  bool is_transaction = false;
  bool touches = true;          // false after CLIENT NO-TOUCH
  RunningTransaction commands;  // gets their replies

  // The answer.
  Outcome outcome = Outcome::kRead;
  uint64_t revision = 0;  // the view contained everything up to it
  uint64_t hits = 0;
  uint64_t misses = 0;
  Monotonic elapsed{0};
};

// How much the reads of one turn may compute on the loop's thread, in steps of Keyspace::spend.
class ReadBudget {
 public:
  // Before a read. A short one always runs on the loop, so that it never waits for long ones.
  void limit(command::Keyspace& keys) {
    allowed_ = std::max(left_, kShortReadSteps);
    keys.allow(allowed_);
  }
  // After it.
  void count(const command::Keyspace& keys) {
    left_ -= std::min(left_, allowed_ - keys.steps_left());
  }
  bool empty() const { return left_ == 0; }
  void finish_turn() { left_ = kTurnSteps; }

 private:
  static constexpr uint64_t kTurnSteps = 1 << 20;  // about 5 ms
  static constexpr uint64_t kShortReadSteps = 50'000;

  uint64_t left_ = kTurnSteps;
  uint64_t allowed_ = 0;
};

class LongReads {
 public:
  LongReads(storage::Store& store, replica::NodeState& state, const Clock& clock,
            const RuntimeSettings& settings, replica::ClientGateway& loops, uint32_t threads);
  ~LongReads();
  LongReads(const LongReads&) = delete;
  LongReads& operator=(const LongReads&) = delete;

  void start();
  // Gives up the current reads and all that wait, and joins the threads.
  void stop();
  // Any thread. False: too many reads are waiting, and `read` is untouched.
  [[nodiscard]] bool post(std::unique_ptr<LongRead>&& read);

 private:
  class Worker;

  // Null if none waits.
  std::unique_ptr<LongRead> take();

  std::mutex mutex_;                                                  // for the next three
  std::deque<std::pair<std::unique_ptr<LongRead>, size_t>> waiting_;  // with their bytes
  size_t waiting_bytes_ = 0;
  bool stopping_ = false;
  std::vector<std::unique_ptr<Worker>> workers_;
};

}  // namespace kvorum::server
