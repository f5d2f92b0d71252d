// RequestQueue: the commands of a connection that have left its input and are not answered yet, in
// their order. A reply is sent once its request is at the front. A command whose reply is known at
// once takes no place of its own. Part of the session; QueuedReplies moves the requests on.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "server/session/transaction_state.h"
#include "server/session/write_target.h"

namespace kvorum::server {

// CLIENT REPLY. kSkipNext becomes kSkip for one command.
enum class ReplyMode : uint8_t { kOn, kOff, kSkipNext, kSkip };

constexpr bool is_silent(ReplyMode mode) {
  return mode == ReplyMode::kOff || mode == ReplyMode::kSkip;
}

struct OpenRequest {
  //   a write or a rider:  kInBatch → kAnswered
  //   a local command:     kDue → (kPromised →) kAnswered
  enum class State : uint8_t {
    kInBatch,
    kDue,       // it runs once no request before it is in a batch
    kPromised,  // it has run, and replies later (Deferred)
    kAnswered,  // it waits for those before it. Without `outcome` and `local`, it has no reply
  };
  struct Outcome {
    WriteTarget target;
    WriteReply reply;
  };
  struct Local {
    QueuedCommand command;
    std::string reply = {};
    uint64_t deferral = 0;  // for kPromised
    bool in_transaction = false;
  };

  explicit OpenRequest(State first_state) : state(first_state) {}

  // The session when the command was read.
  uint64_t received = 0;
  ReplyMode reply_mode = ReplyMode::kOn;
  bool caching = false;

  State state;
  bool transaction = false;  // an EXEC in a batch
  // An EXEC whose local commands may change the session. Nothing follows it in the queue.
  bool barrier = false;
  // For another EXEC: so many of the next requests are its local commands.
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
  bool empty() const { return requests_.empty(); }
  // Requests are numbered from 1. References to them stay valid until they are popped.
  uint64_t first() const { return first_; }
  uint64_t end() const { return end_; }
  OpenRequest& at(uint64_t number) {
    return number == first_ ? front() : requests_[number - first_];
  }
  OpenRequest& front() { return requests_.front(); }
  OpenRequest& back() { return requests_.back(); }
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

  // Replies from before the first request that are sent together with its own.
  std::string leading;

  // Not with kAnswered.
  OpenRequest& push(OpenRequest::State state) {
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
    --open_;
    in_batch_ -= request.state == OpenRequest::State::kInBatch ? 1 : 0;
    request.state = OpenRequest::State::kAnswered;
  }
  // The first request must be answered.
  OpenRequest pop() {
    OpenRequest request = std::move(requests_.front());
    requests_.pop_front();
    ++first_;
    counted_ -= request.counted;
    return request;
  }

 private:
  static constexpr size_t kHeldBytesMax = 1 << 20;

  std::deque<OpenRequest> requests_;
  uint64_t first_ = 1;
  uint64_t end_ = 1;
  uint64_t first_open_ = 1;  // may lag
  size_t open_ = 0;          // not answered
  size_t in_batch_ = 0;
  size_t counted_ = 0;
};

}  // namespace kvorum::server
