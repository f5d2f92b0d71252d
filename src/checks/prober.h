// Prober: runs single probes on an event loop, all but scripts with libcurl. The checker's thread.
// Invariant: a probe has at most one socket, and only to an address that the settings allow.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

#include "checks/host_names.h"
#include "checks/scripts.h"
#include "checks/settings.h"
#include "checks/target.h"
#include "net/socket_watch.h"

namespace kvorum::checks {

class Prober {
 public:
  // Before the first Prober is created.
  static Status prepare_library();

  Prober(net::EventLoop& loop, const Settings& settings, HostNames& names, ProbeDone done);
  ~Prober();

  // `target` must stay until the probe is done, which may be at once, or cancelled.
  void start(uint64_t id, const Target& target);
  void cancel(uint64_t id);

 private:
  class Transfer;
  struct Multi;
  struct Watch {
    int what = 0;  // as libcurl has asked for it
    std::optional<net::SocketWatch> events;
  };

  void act(int socket, int events);
  void watch(int socket, int what, Transfer* transfer);
  void without_watch(int socket, const std::function<void()>& call);

  net::EventLoop& loop_;
  const Settings& settings_;
  HostNames& names_;
  const ProbeDone done_;
  Scripts scripts_;
  // In this order, because libcurl calls back while its handles are destroyed.
  net::Timer timer_;
  std::unordered_map<int, Watch> watches_;
  std::unique_ptr<Multi> multi_;
  std::unordered_map<uint64_t, std::unique_ptr<Transfer>> transfers_;
};

}  // namespace kvorum::checks
