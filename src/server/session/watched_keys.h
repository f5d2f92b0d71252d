// WatchedKeys: the keys that a connection has given to WATCH, each with what was noted of it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "command/watched.h"

namespace kvorum::server {

class WatchedKeys {
 public:
  bool empty() const { return keys_.empty(); }
  size_t size() const { return keys_.size(); }
  // Counted like the arguments of queued commands.
  size_t bytes() const { return bytes_; }
  static size_t bytes_of(std::string_view key) {
    return key.size() + sizeof(std::string) + sizeof(EventId);
  }

  bool contains(std::string_view key) const { return keys_.contains(key); }
  // A key that is watched already keeps what was noted first.
  void add(const command::WatchedView& watched) {
    if (keys_.emplace(watched.key, Noted{watched.modified, watched.since}).second) {
      bytes_ += bytes_of(watched.key);
    }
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
      taken.push_back({std::move(key.key()), key.mapped().modified, key.mapped().since});
    }
    bytes_ = 0;
    return taken;
  }

  void append_to(std::vector<command::WatchedView>& watched) const {
    for (const auto& [key, noted] : keys_) watched.push_back({key, noted.modified, noted.since});
  }
  // Takes what find_changes() has said at `revision`, in the order of append_to(). Returns the end
  // of the answers that it has used.
  using Changed = std::vector<bool>::const_iterator;
  Changed renew(uint64_t revision, Changed changed) {
    for (auto& [key, noted] : keys_) {
      const bool has_changed = *changed++;
      if (!noted.since) continue;
      noted = has_changed ? Noted{kMatchesNothing, std::nullopt} : Noted{noted.modified, revision};
    }
    return changed;
  }

  // WATCH was refused. If the client ignores this error, EXEC must not run without checking the
  // keys.
  bool refused = false;
  bool listed = false;  // by the loop's WatchRenewal

 private:
  static constexpr EventId kMatchesNothing{std::numeric_limits<uint64_t>::max(), 0};

  struct Noted {  // see command::BasicWatched
    EventId modified;
    std::optional<uint64_t> since;
  };

  std::map<std::string, Noted, std::less<>> keys_;
  size_t bytes_ = 0;
};

}  // namespace kvorum::server
