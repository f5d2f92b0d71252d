// LocalChecks: runs the probes of this machine's registrations, lets their TTLs expire, and removes
// what has been critical for too long. It needs no cluster. Used by the agent's loop.
#pragma once

#include <functional>

#include "checks/schedule.h"
#include "checks/subjects.h"
#include "cli/agent/local_keys.h"

namespace kvorum::cli::agent {

class LocalChecks {
 public:
  // `on_written` follows each change that it makes to the keys.
  LocalChecks(net::EventLoop& loop, const checks::Settings& settings, checks::HostNames& names,
              LocalKeys& keys, std::function<void()> on_written);

  // As for a client::LiveRegistry::Consumer.
  void apply(const client::Change& change) { subjects_.apply(change); }
  void commit() { subjects_.commit(false); }

 private:
  void tick();
  void run(const checks::Plan& plan);

  net::EventLoop& loop_;
  LocalKeys& keys_;
  const std::function<void()> on_written_;
  SystemClock clock_;
  Monotonic silent_until_{0};
  checks::Schedule schedule_;
  checks::Subjects subjects_;
  net::Timer timer_;
};

}  // namespace kvorum::cli::agent
