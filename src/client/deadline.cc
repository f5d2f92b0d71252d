#include "client/deadline.h"

#include <poll.h>

#include <algorithm>
#include <vector>

namespace kvorum::client {

namespace {

// poll() does not count time in suspension, so the clock is read again after this long.
constexpr Millis kPollSlice{1000};

bool poll_until(std::initializer_list<int> fds, short events, Deadline deadline) {
  std::vector<pollfd> entries;
  for (const int fd : fds) entries.push_back({fd, events, 0});
  do {
    const auto left = std::clamp<Monotonic>(deadline - now(), Monotonic(0), kPollSlice);
    const auto left_ms = static_cast<int>(std::chrono::ceil<Millis>(left).count());
    if (::poll(entries.data(), entries.size(), left_ms) > 0) return true;
  } while (now() < deadline);
  return false;
}

}  // namespace

Monotonic now() {
  return SystemClock().monotonic();
}

bool wait_readable(std::initializer_list<int> fds, Deadline deadline) {
  return poll_until(fds, POLLIN, deadline);
}

bool wait_writable(int fd, Deadline deadline) {
  return poll_until({fd}, POLLOUT, deadline);
}

}  // namespace kvorum::client
