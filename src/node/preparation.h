// Preparation: work that a node does through its own commands before it serves anybody, such as
// loading the files of Redis. It runs on its own thread, once the log is replayed. Meanwhile
// clients get -LOADING and no node can join. The control loop owns it.
#pragma once

#include <atomic>
#include <functional>
#include <thread>

#include "base/result.h"
#include "net/fd.h"

namespace kvorum::server {

class LoopGroup;

class Preparation {
 public:
  using Work = std::function<Status(Preparation&)>;

  Preparation(LoopGroup& loops, Work work);

  // For the work. A connection needs no login. Both fail once the node is stopping.
  Result<net::Fd> connect();
  bool report(uint64_t percent);

  uint64_t percent() const { return percent_.load(); }
  void cancel() { cancelled_.store(true); }
  // Null while the work runs, and after cancel().
  const Status* outcome() const { return done_.load() && !cancelled_.load() ? &outcome_ : nullptr; }

 private:
  LoopGroup& loops_;
  std::atomic<uint64_t> percent_{0};
  std::atomic<bool> cancelled_{false};
  std::atomic<bool> done_{false};
  Status outcome_;  // written before done_
  std::jthread thread_;
};

}  // namespace kvorum::server
