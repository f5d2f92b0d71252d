// Points in time on CLOCK_BOOTTIME, which keeps counting while the machine is suspended, and
// waiting for descriptors until such a point. Any thread.
#pragma once

#include <chrono>
#include <initializer_list>

#include "base/clock.h"

namespace kvorum::client {

using Millis = std::chrono::milliseconds;
// For example `now() + Millis(500)`.
using Deadline = Monotonic;
constexpr Deadline kNever = Deadline::max();

Monotonic now();

// Both return false if no descriptor became ready before the deadline, and ignore negative
// descriptors.
bool wait_readable(std::initializer_list<int> fds, Deadline deadline);
bool wait_writable(int fd, Deadline deadline);

}  // namespace kvorum::client
