// RequestQueue: the commands of a connection that were accepted and are not answered yet, in their
// order. A reply is sent once its request is at the front. A command whose reply is known at once
// takes no place of its own. The last request may be *suspended*: it cannot begin yet, so its words
// stay in the input, and the queue only has what it awaits. Part of the session; the Scheduler ends
// waits, and QueuedReplies moves the requests on.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "base/check.h"
#include "server/session/transaction_state.h"
#include "server/session/write_target.h"

namespace kvorum::server {

// CLIENT REPLY. kSkipNext becomes kSkip for one command.
enum class ReplyMode : uint8_t { kOn, kOff, kSkipNext, kSkip };

constexpr bool is_silent(ReplyMode mode) {
  return mode == ReplyMode::kOff || mode == ReplyMode::kSkip;
}

// Refers to a session that may end in the meantime.
struct SessionReference {
  uint32_t slot = 0;
  uint64_t session_id = 0;
};

struct RequestId {
  SessionReference session;
  uint64_t number = 0;  // in its queue
};

// What keeps a suspended request from beginning.
enum class Awaited : uint8_t {
  kNothing,
  kEarlierRequests,  // of its connection
  kReadPoint,
  kMessages,  // that other nodes have published earlier
  kMoves,     // see MoveChains
  kRoom,      // among the loop's writes in flight
  kEndOfPause,
  kEndOfReplay,
  kLogin,  // see FailedLogins
};

// A request that has begun.
struct OpenRequest {
  //   a write or a rider:  kInBatch → kAnswered
  //   a blocking command:  kBlocked → kAnswered
  //   any other:           (kDue →) (kElsewhere →) kAnswered
  enum class State : uint8_t {
    kInBatch,
    kDue,        // it runs once no request before it is in a batch
    kBlocked,    // it waits for keys or replicas, which may never come
    kElsewhere,  // another thread or member works on it
    kAnswered,   // it waits for those before it. Without `outcome` and `local`, it has no reply
  };
  struct Outcome {
    WriteTarget target;
    WriteReply reply;
  };
  struct Local {
    QueuedCommand command;
    std::string reply = {};
    bool in_transaction = false;
    std::shared_ptr<const void> long_read = {};  // not null while it is in LongReads
  };

  explicit OpenRequest(State first_state) : state(first_state) {}

  // The session when the command was read.
  uint64_t received = 0;
  ReplyMode reply_mode = ReplyMode::kOn;
  bool caching = false;

  State state;
  bool transaction = false;  // an EXEC in a batch
  // Nothing follows it in the queue: an EXEC whose local commands may change the session, and every
  // command but PUBLISH that replies later.
  bool barrier = false;
  // For an EXEC that is no barrier: so many of the next requests are its local commands.
  size_t parts = 0;

  std::unique_ptr<Outcome> outcome;
  std::unique_ptr<Local> local;
  std::unique_ptr<RunningTransaction> commands;  // if they are still needed for the reply
  std::string after;   // the replies between this request's and the next one's
  size_t counted = 0;  // its share of RequestQueue::held_bytes()

  bool silent() const { return is_silent(reply_mode); }
};

class RequestQueue {
 public:
  // Without a suspended request, like all that follows except awaited().
  bool empty() const { return requests_.empty(); }
  // Requests are numbered from 1. References to them stay valid until they are popped.
  uint64_t first() const { return first_; }
  uint64_t end() const { return end_; }
  OpenRequest& at(uint64_t number) {
    return number == first_ ? front() : requests_[number - first_];
  }
  OpenRequest& front() { return requests_.front(); }
  OpenRequest& back() { return requests_.back(); }
  const OpenRequest& back() const { return requests_.back(); }
  // The first request that is not answered, or end().
  uint64_t first_open() {
    first_open_ = std::max(first_open_, first_);
    while (first_open_ < end() && at(first_open_).state == OpenRequest::State::kAnswered)
      ++first_open_;
    return first_open_;
  }

  size_t in_batch() const { return in_batch_; }
  bool has_answered() const { return open_ < end_ - first_; }
  // Whether a local command has yet to run or to reply.
  bool has_open_local() const { return open_ > in_batch_; }
  // The replies and arguments that it holds. WriteBatcher limits those of writes and riders.
  size_t held_bytes() const { return empty() ? 0 : counted_ + requests_.back().after.size(); }
  // Whether further commands have to stay in the input.
  bool is_closed() const {
    return !empty() && (requests_.back().barrier || held_bytes() > kHeldBytesMax);
  }

  // Whether the only request is a command that replies later, and holds up the connection.
  bool is_held_up() const {
    return !empty() && requests_.back().barrier && requests_.back().local != nullptr;
  }
  bool is_blocked() const {
    return !empty() && requests_.back().state == OpenRequest::State::kBlocked;
  }
  bool has_long_read() const { return is_held_up() && requests_.back().local->long_read; }
  // Of the suspended request; kNothing if there is none.
  Awaited awaited() const { return awaited_; }

  // Replies from before the first request that are sent together with its own.
  std::string leading;

  // Not with kAnswered.
  OpenRequest& push(OpenRequest::State state) {
    CHECK(awaited_ == Awaited::kNothing, "a request overtakes one that is suspended");
    if (!empty()) count(back(), back().after.size());
    ++open_;
    in_batch_ += state == OpenRequest::State::kInBatch ? 1 : 0;
    ++end_;
    return requests_.emplace_back(state);
  }
  void count(OpenRequest& request, size_t bytes) {
    request.counted += bytes;
    counted_ += bytes;
  }
  void set_answered(OpenRequest& request) {
    CHECK(request.state != OpenRequest::State::kAnswered, "a request is answered twice");
    --open_;
    in_batch_ -= request.state == OpenRequest::State::kInBatch ? 1 : 0;
    request.state = OpenRequest::State::kAnswered;
  }
  OpenRequest pop() {
    CHECK(front().state == OpenRequest::State::kAnswered, "a request leaves without an answer");
    OpenRequest request = std::move(requests_.front());
    requests_.pop_front();
    ++first_;
    counted_ -= request.counted;
    return request;
  }

 private:
  friend class Scheduler;

  static constexpr size_t kHeldBytesMax = 1 << 20;

  std::deque<OpenRequest> requests_;
  uint64_t first_ = 1;
  uint64_t end_ = 1;
  uint64_t first_open_ = 1;  // may lag
  size_t open_ = 0;          // not answered
  size_t in_batch_ = 0;
  size_t counted_ = 0;
  Awaited awaited_ = Awaited::kNothing;
};

}  // namespace kvorum::server
