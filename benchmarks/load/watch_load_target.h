// WatchTarget: the server whose watches benchmarks/watch_load measures, over connections of its
// own: watchers, which each watch one key or one prefix, and writers, which may have any number of
// writes under way. Used by one thread. A lost connection or a refused request ends the program,
// unless the listener handles it.
#pragma once

#include <chrono>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/check.h"
#include "benchmarks/load/timing.h"

namespace kvorum::benchmarks {

struct WatchTargetOptions {
  std::string endpoint;  // "127.0.0.1:6379"
  size_t watchers = 1;
  size_t writers = 1;
  std::string writers_endpoint;  // empty: `endpoint`

  // By connection: the watchers, then the writers.
  std::vector<std::string> endpoints() const {
    std::vector<std::string> all(watchers, endpoint);
    all.resize(watchers + writers, writers_endpoint.empty() ? endpoint : writers_endpoint);
    return all;
  }
};

// Where a change stands in the order of all: kvorum's event id, or etcd's revision and 0.
struct ChangeId {
  uint64_t revision = 0;
  uint64_t change = 0;
  auto operator<=>(const ChangeId&) const = default;
};

// Hears what came, from within WatchTarget::wait. It may not call the target there.
class WatchListener {
 public:
  virtual ~WatchListener() = default;
  // The watcher will see all changes from now on.
  virtual void on_watching(size_t watcher) = 0;
  // The watcher read a change, at that time. The value is valid until this returns.
  virtual void on_change(size_t watcher, ChangeId id, std::string_view value,
                         Clock::time_point at) = 0;
  // The watcher was told that it missed changes.
  virtual void on_told_lost(size_t watcher) = 0;
  // The write that put() was given this tag for is done.
  virtual void on_written(uint32_t tag) = 0;
  virtual void on_refused(uint32_t /*tag*/, std::string_view error) {
    die("a write was refused: {}", error);
  }
  virtual void on_disconnected(size_t /*watcher*/) { die("the server closed a connection"); }
  // The state of a prefix begins. Its keys follow as changes, until on_synced().
  virtual void on_reset(size_t /*watcher*/) {}
  virtual void on_synced(size_t /*watcher*/) {}
};

class WatchTarget {
 public:
  virtual ~WatchTarget() = default;
  WatchTarget(const WatchTarget&) = delete;
  WatchTarget& operator=(const WatchTarget&) = delete;

  // One key or, with `prefix`, all that begin so.
  virtual void watch(size_t watcher, std::string_view key, bool prefix) = 0;
  // These two connect a disconnected watcher to `endpoint`. It gets the changes of a key after an
  // id, or the state of a prefix and then its changes.
  virtual void resume_after(size_t watcher, const std::string& endpoint, std::string_view key,
                            ChangeId after) = 0;
  virtual void resume_with_state(size_t watcher, const std::string& endpoint,
                                 std::string_view prefix) = 0;
  // Is sent with the next flush().
  virtual void put(size_t writer, std::string_view key, std::string_view value, uint32_t tag) = 0;
  virtual void flush() = 0;
  // Waits until something came, for so long at most, and tells the listener.
  virtual void wait(std::chrono::nanoseconds longest) = 0;
  // Whether writes of one writer are executed in the order in which they were sent.
  virtual bool keeps_order() const = 0;

 protected:
  WatchTarget() = default;
};

// Connected when they return.
std::unique_ptr<WatchTarget> connect_redis(const WatchTargetOptions& options,
                                           WatchListener& listener);
std::unique_ptr<WatchTarget> connect_etcd(const WatchTargetOptions& options,
                                          WatchListener& listener);

}  // namespace kvorum::benchmarks
