#include "node/peers/first_calls.h"

#include <algorithm>
#include <chrono>
#include <string_view>

#include "peer/network.h"

namespace kvorum::server {

namespace {

// See peer::NetworkOptions. An attempt from another machine may first have to time out.
constexpr std::chrono::milliseconds kLocalCallWithin{100};
constexpr std::chrono::milliseconds kRemoteCallWithin{2000};
constexpr std::chrono::milliseconds kGreetingReadWithin{20};

}  // namespace

void FirstCalls::await(const Config& config) {
  const bool is_local = std::ranges::all_of(config.server.bind, [](std::string_view host) {
    return peer::is_loopback(host.substr(host.starts_with('-') ? 1 : 0));
  });
  until_.store(SystemClock().monotonic() + (is_local ? kLocalCallWithin : kRemoteCallWithin));
}

void FirstCalls::accepting() {
  if (until_.load() != Monotonic(0)) prolong(kGreetingReadWithin);
}

bool FirstCalls::is_waiting() const {
  return SystemClock().monotonic() < until_.load();
}

void FirstCalls::called() {
  if (is_waiting() && !was_called_.exchange(true)) prolong(kRemoteCallWithin);
}

void FirstCalls::prolong(Monotonic time) {
  until_.store(std::max(until_.load(), SystemClock().monotonic() + time));
}

}  // namespace kvorum::server
