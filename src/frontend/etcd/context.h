// What the calls of the etcd port share. For the port's thread.
#pragma once

#include <chrono>
#include <list>
#include <memory>
#include <string>

#include "frontend/etcd/backend.h"
#include "frontend/etcd/counters.h"
#include "frontend/etcd/feed.h"
#include "frontend/etcd/logins.h"
#include "net/event_loop.h"

namespace kvorum::etcd {

class Stream;

struct ServiceOptions {
  std::chrono::milliseconds progress_interval{};
  std::chrono::milliseconds compaction_age{};  // 0: no automatic compaction
  bool has_metrics = false;
};

struct Context {
  // The first field of a response.
  std::string head(int64_t revision) const {
    std::string bytes;
    backend.header(revision).append_to(bytes);
    return bytes;
  }

  net::EventLoop& loop;
  Backend& backend;
  const ServiceOptions options;
  const std::shared_ptr<Counters> counters = std::make_shared<Counters>();
  Logins logins{backend};
  const std::unique_ptr<Link> slices = backend.own_link();
  Feed feed{loop, backend};
  std::list<Stream*> streams = {};
};

}  // namespace kvorum::etcd
