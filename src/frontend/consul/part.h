// Part: a group of routes with what they keep in memory, and the Context that all parts share. Used
// by the port's thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/registry/live_registry.h"
#include "config/config.h"
#include "frontend/consul/backend.h"
#include "frontend/consul/counters.h"
#include "frontend/consul/machine.h"
#include "frontend/consul/waits.h"

namespace kvorum::consul {

namespace agents {
class Machines;
}

class Exchange;
class Logins;

struct Route {
  enum class Kind : uint8_t {
    kOpen,   // needs no login and no leader
    kLocal,  // needs no leader
    // Served when the copies are as fresh as the request demands, and again whenever it wakes.
    kRead,
    kWrite,  // served when the copies are at least as fresh as a LEASE read
  };

  // Serves a request that must not wait while the copies load or lag. The usual way may serve it
  // too.
  struct Bypass {
    std::string probe;  // any key that services.user may read
    std::function<void(Exchange&)> serve;
  };

  std::string_view method;
  std::string_view path;  // one that ends with a slash takes an argument
  Kind kind = Kind::kRead;
  std::function<void(Exchange&)> serve;
  bool filters = false;  // otherwise ?filter is refused
  std::optional<Bypass> bypass{};
  MachineUse machine = MachineUse::kNone;
  bool fails_without_leader = false;  // at once, so that the client can try another member
};

struct Context {
  const Config& config;
  Backend& backend;
  net::EventLoop& loop;
  Logins& logins;
  Waits& waits;
  client::LoginLink& own_link;  // as the node itself, or as services.user
  client::Registry& registry;
  // These are set before the loop runs.
  client::Mirror* mirror = nullptr;
  agents::Machines* machines = nullptr;
  // Whether a session depends on a check of the record.
  std::function<bool(const client::Record&)> has_sessions{};
  std::vector<Route> routes{};
};

// It gets the changes of all parts' sources. Queries wake after all parts have committed.
class Part : public client::LiveRegistry::Consumer {
 public:
  virtual std::vector<Route> routes() = 0;
  // Updates its gauges.
  virtual void sample(Counters& /*counters*/) const {}
};

}  // namespace kvorum::consul
