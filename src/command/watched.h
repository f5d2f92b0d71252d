// The keys of Redis' WATCH: what is noted of them, and whether they have changed since. Every
// member decides that alike when it executes the transaction, however long the client has taken.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/event_id.h"

namespace kvorum::command {

class Keyspace;

template <class Key>
struct BasicWatched {
  Key key;
  EventId modified;  // its last change; {0,0}: it was missing or due
  // The revision at which the key was seen like this, from feature level 12. It tells whether the
  // key has come and gone meanwhile, which `modified` cannot.
  std::optional<uint64_t> since = std::nullopt;
};
using Watched = BasicWatched<std::string>;
using WatchedView = BasicWatched<std::string_view>;

// These do not count as an access by a command. `keys` must be those of a read.
WatchedView watch(Keyspace& keys, std::string_view key);

// For each key, whether it has changed. A missing key also counts as changed if the record of
// removals no longer reaches back to its `since`.
std::vector<bool> find_changes(Keyspace& keys, std::span<const WatchedView> watched);
bool are_unchanged(Keyspace& keys, std::span<const WatchedView> watched);
bool are_unchanged(Keyspace& keys, std::span<const Watched> watched);

}  // namespace kvorum::command
