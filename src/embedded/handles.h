// The objects behind the handles of the C API.
#pragma once

#include <kvorum/kvorum_c.h>

#include <exception>
#include <memory>

#include "embedded/callbacks.h"
#include "embedded/promise.h"

namespace kvorum::embedded {
// Changes in the child of a fork(), which has the handles but not the threads behind them.
uint32_t process_generation();
}  // namespace kvorum::embedded

struct kvorum_result : kvorum::embedded::Promise {
  using Promise::Promise;
  // Null if the result belongs to no node. Its callback then runs on the caller's thread.
  std::shared_ptr<kvorum::embedded::Callbacks> callbacks;
  // The host program's share of the ownership; null if the result is only lent to it.
  std::shared_ptr<kvorum_result> handle;
  uint32_t generation = kvorum::embedded::process_generation();
};

namespace kvorum::embedded {

kvorum_result* hand_out(std::shared_ptr<kvorum_result> result,
                        std::shared_ptr<Callbacks> callbacks);
kvorum_result* hand_out(Outcome outcome, std::shared_ptr<Callbacks> callbacks = nullptr);
// Needs no memory. It is not known how far the operation has come.
kvorum_result* out_of_resources();

// No exception may pass the C API.
template <class Make>
kvorum_result* guarded(const Make& make) {
  try {
    return make();
  } catch (const std::exception&) {
    return out_of_resources();
  }
}

// The last copy of the function releases the callback's context.
std::function<void(Outcome)> listener_of(kvorum_callback callback);

}  // namespace kvorum::embedded
