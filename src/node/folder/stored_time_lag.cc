#include "node/folder/stored_time_lag.h"

#include <algorithm>

#include "base/logger.h"

namespace kvorum::server {
namespace {

// A smaller change is not worth a write.
constexpr uint64_t kLagToleranceMs = 100;

}  // namespace

StoredTimeLag::StoredTimeLag(const DataFolder& folder, replica::PublishedTime& time, Waker& waker)
    : folder_(folder), time_(time), waker_(waker), stored_ms_(folder.time_lag_ms()) {
  time.set_lag_ms(stored_ms_.load());
  if (time.lag_ms() == 0) return;
  log_info("the cluster time was {} ms behind this node's clock; it catches up gradually",
           time.lag_ms());
}

void StoredTimeLag::look() {
  const auto [less, more] = std::minmax({time_.lag_ms(), stored_ms_.load()});
  if (more - less < kLagToleranceMs) return;
  outdated_.store(true);
  waker_.wake();
}

bool StoredTimeLag::drain() {
  if (!outdated_.exchange(false)) return false;
  const uint64_t ms = time_.lag_ms();
  if (const Status noted = folder_.note_time_lag(ms); noted) {
    stored_ms_.store(ms);
  } else {
    log_debug("{}; it is tried again", noted.error().message);
  }
  return true;
}

}  // namespace kvorum::server
