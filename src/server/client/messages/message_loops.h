// MessageLoops: what the MessageExchange needs of the client loops. Any thread may call it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>

namespace kvorum::server {

class Subscribers;

class MessageLoops {
 public:
  virtual ~MessageLoops() = default;
  virtual size_t size() const = 0;
  // Runs `task` on every loop. All loops run the tasks of these two functions in the same order.
  // See Subscribers::run_in_order about `after_input`.
  virtual void post_to_subscribers(std::function<void(Subscribers&)> task, bool after_input) = 0;
  virtual void post_in_order(uint32_t loop, std::function<void()> task) = 0;
  // May overtake those tasks.
  virtual void post_to(uint32_t loop, std::function<void()> task) = 0;
};

}  // namespace kvorum::server
