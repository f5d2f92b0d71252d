// Mailbox<T>: passes work from one stage to another. It has many producers and one consumer, which
// drains it as a batch, and its size in bytes is limited. Posting wakes the consumer's host through
// the Waker, which alone determines where a stage runs.
#pragma once

#include <cstddef>
#include <limits>
#include <mutex>
#include <utility>
#include <vector>

#include "base/waker.h"

namespace kvorum {

// For a mailbox that never refuses a message because its senders are limited elsewhere.
inline constexpr size_t kUnboundedMailbox = std::numeric_limits<size_t>::max();

template <class T>
class Mailbox {
 public:
  // `bytes_max` limits try_post; `waker` must outlive the mailbox.
  Mailbox(size_t bytes_max, Waker& waker) : bytes_max_(bytes_max), waker_(waker) {}
  Mailbox(const Mailbox&) = delete;
  Mailbox& operator=(const Mailbox&) = delete;

  // For requests. Returns false and leaves `message` untouched if `bytes` more would exceed the
  // limit. An empty mailbox accepts a message of any size.
  [[nodiscard]] bool try_post(T&& message, size_t bytes) {
    {
      std::lock_guard lock(mutex_);
      if (!messages_.empty() && bytes_ + bytes > bytes_max_) return false;
      push(std::move(message), bytes);
    }
    waker_.wake();
    return true;
  }

  // For completions. They are never refused: the number of outstanding requests limits them.
  void post(T message, size_t bytes = sizeof(T)) {
    {
      std::lock_guard lock(mutex_);
      push(std::move(message), bytes);
    }
    waker_.wake();
  }

  // Clears `batch` and moves all messages into it, in posting order. False if there were none.
  bool drain(std::vector<T>& batch) {
    batch.clear();
    std::lock_guard lock(mutex_);
    batch.swap(messages_);
    bytes_ = 0;
    return !batch.empty();
  }

  bool empty() const {
    std::lock_guard lock(mutex_);
    return messages_.empty();
  }
  size_t bytes() const {
    std::lock_guard lock(mutex_);
    return bytes_;
  }

 private:
  void push(T&& message, size_t bytes) {
    messages_.push_back(std::move(message));
    bytes_ += bytes;
  }

  const size_t bytes_max_;
  Waker& waker_;
  mutable std::mutex mutex_;
  std::vector<T> messages_;
  size_t bytes_ = 0;
};

}  // namespace kvorum
