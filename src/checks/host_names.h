// HostNames: the addresses of the hosts that are checked, with a short cache and a limit on the
// threads that resolve them. The checker's thread. It outlives a term, as those threads may.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "net/resolver.h"
#include "net/timer.h"

namespace kvorum::checks {

class HostNames {
 public:
  struct Answer {
    std::vector<std::string> addresses{};  // IPv6 in brackets
    std::string error{};                   // if there are none
    bool is_local_trouble = false;
  };
  using Done = std::function<void(const Answer&)>;

  explicit HostNames(net::EventLoop& loop);

  // May call `done` at once. `waiter` is a number of the caller's choice, for cancel().
  void find(const std::string& host, uint64_t waiter, Done done);
  void cancel(const std::string& host, uint64_t waiter);

 private:
  struct Known {
    Answer answer;
    Monotonic at{0};
  };

  void on_resolved(const std::string& host, const net::Resolver::Addresses& addresses);

  net::EventLoop& loop_;
  net::Resolver resolver_;
  net::Timer forget_timer_;
  std::map<std::string, Known> known_;
  std::map<std::string, std::map<uint64_t, Done>> lookups_;
};

}  // namespace kvorum::checks
