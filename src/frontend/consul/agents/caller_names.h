// CallerNames: the host names of machines that call from elsewhere, by reverse lookup, with a short
// cache. Used by the registry's thread.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "net/resolver.h"
#include "net/timer.h"

namespace kvorum::consul::agents {

class CallerNames {
 public:
  explicit CallerNames(net::EventLoop& loop);

  // Nothing unless it is cached. Empty if the address has no name that leads back to it.
  std::optional<std::string> find(const std::string& address) const;
  // Calls `done` later, but soon. Then find() has an answer.
  void look_up(const std::string& address, std::function<void()> done);
  // The address counts as nameless for a while.
  void give_up(const std::string& address) { settle(address, ""); }

 private:
  struct Known {
    std::string name;
    Monotonic at{0};
  };
  struct Lookup {
    Monotonic began{0};
    std::vector<std::function<void()>> waiting{};
  };

  void settle(const std::string& address, const std::string& name);
  void tick();

  net::EventLoop& loop_;
  std::map<std::string, Known> known_;
  std::map<std::string, Lookup> lookups_;
  size_t threads_ = 0;  // they may outlast their lookups
  net::Resolver resolver_;
  net::Timer timer_;
};

}  // namespace kvorum::consul::agents
