#include "base/alarm.h"

#include <poll.h>
#include <pthread.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include <array>
#include <cstdint>
#include <utility>

#include "base/check.h"
#include "base/compartment.h"

namespace kvorum {

Alarm::Alarm() : timer_(timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK)) {
  CHECK(timer_ >= 0, "no timer; the process may be out of file descriptors");
}

Alarm::~Alarm() {
  stop();
  ::close(timer_);
}

void Alarm::start(std::function<void()> ring) {
  stop_.prepare_sleep();
  thread_ = start_thread([this, ring = std::move(ring)] {
    std::array<pollfd, 2> awaited{{{timer_, POLLIN, 0}, {stop_.fd(), POLLIN, 0}}};
    while (awaited[1].revents == 0) {
      uint64_t expirations = 0;
      if (::read(timer_, &expirations, sizeof expirations) > 0) ring();
      ::poll(awaited.data(), awaited.size(), -1);
      halt_if_failed();
    }
  });
  pthread_setname_np(thread_.native_handle(), "alarm");
}

void Alarm::stop() {
  if (!thread_.joinable()) return;
  stop_.wake();
  thread_.join();
}

void Alarm::set(std::optional<Monotonic> time) const {
  const Monotonic at = time.value_or(Monotonic(0));
  const auto seconds = std::chrono::floor<std::chrono::seconds>(at);
  const itimerspec setting{.it_interval = {},
                           .it_value = {seconds.count(), (at - seconds).count()}};
  CHECK(timerfd_settime(timer_, TFD_TIMER_ABSTIME, &setting, nullptr) == 0);
}

}  // namespace kvorum
