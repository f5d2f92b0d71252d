// WatchedKeys: the keys that a connection has given to WATCH, each with its last change at that
// time.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "command/batch.h"

namespace kvorum::server {

class WatchedKeys {
 public:
  bool empty() const { return keys_.empty(); }
  size_t size() const { return keys_.size(); }
  // Counted like the arguments of queued commands.
  size_t bytes() const { return bytes_; }
  static size_t bytes_of(std::string_view key) { return key.size() + sizeof(command::Watched); }

  bool contains(std::string_view key) const { return keys_.contains(key); }
  void add(std::string_view key, EventId modified) {
    if (keys_.emplace(key, modified).second) bytes_ += bytes_of(key);
  }
  void clear() {
    keys_.clear();
    bytes_ = 0;
    refused = false;
  }
  // Returns all keys, and stops watching them.
  std::vector<command::Watched> take() {
    std::vector<command::Watched> taken;
    taken.reserve(keys_.size());
    while (!keys_.empty()) {
      auto key = keys_.extract(keys_.begin());
      taken.push_back({std::move(key.key()), key.mapped()});
    }
    bytes_ = 0;
    return taken;
  }

  // WATCH was refused. If the client ignores this error, EXEC must not run without checking the
  // keys.
  bool refused = false;

 private:
  std::map<std::string, EventId, std::less<>> keys_;
  size_t bytes_ = 0;
};

}  // namespace kvorum::server
