#include "net/memory_holders.h"

#include <utility>

namespace kvorum::net {

bool MemoryClaim::resize(size_t bytes) {
  if (bytes > bytes_ && bytes > kSmallBytes) {
    const size_t more = bytes - bytes_;
    const MemoryHolders::Budget budget = port_.prepare_claim(more);
    if (budget.used_bytes + more > claimable_bytes(budget.bytes_max) ||
        (share_ == Share::kHalf && bytes > budget.bytes_max / 2)) {
      release();
      port_.on_refusal(bytes);
      return false;
    }
  }
  set(bytes);
  return true;
}

void MemoryClaim::set(size_t bytes) {
  *total_ += bytes - std::exchange(bytes_, bytes);
}

}  // namespace kvorum::net
