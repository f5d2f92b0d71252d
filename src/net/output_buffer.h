// OutputBuffer: the bytes that a connection still has to send. New bytes are appended to a tail.
// Before it, there may be a queue of pieces, some of them shared with other connections. Uses no
// memory when empty.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

namespace kvorum::net {

using SharedBytes = std::shared_ptr<const std::string>;

class OutputBuffer {
 public:
  // Append replies here. You may also remove what you appended, until you call another function.
  std::string& tail() { return tail_; }
  void push(SharedBytes bytes);
  // The same for bytes that CommonBytes counts.
  void push_common(SharedBytes bytes);
  // Starts a new tail. One that kept growing would be copied again and again.
  void end_tail();

  size_t size() const { return queued_ + tail_.size() - sent_; }
  bool empty() const { return size() == 0; }
  // Without the common bytes.
  size_t own_size() const;
  // Its part of the common bytes, if they are divided among all that hold them.
  size_t common_share() const;

  // Fills `pieces` with the next bytes to send and returns how many it used.
  size_t gather(std::span<iovec> pieces) const;
  // Drops bytes that were sent.
  void consume(size_t size);
  void clear();
  // The connection exchanges the memory of an empty tail with a pool.
  std::string take_tail() { return std::exchange(tail_, {}); }
  void give_tail(std::string tail) { tail_ = std::move(tail); }

 private:
  struct Piece {
    std::string_view view() const { return shared ? std::string_view(*shared) : own; }
    std::string own;
    SharedBytes shared;
    bool is_common = false;
  };

  std::string tail_;
  // Created when needed, because even an empty deque is large.
  std::unique_ptr<std::deque<Piece>> queue_;
  // Bytes in `queue_`, including those of the first piece that were already sent.
  size_t queued_ = 0;
  size_t common_ = 0;  // of these
  // Bytes already sent of the first piece, or of the tail if the queue is empty.
  size_t sent_ = 0;
};

}  // namespace kvorum::net
