// TrackingState: CLIENT TRACKING of one connection: its options, and the invalidations that it has
// yet to get. Part of its session.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/event_id.h"
#include "base/string_hash.h"

namespace kvorum::server {

// Identifies a write of a client loop by its batch and the item in it. Writes are answered in this
// order. Batch 0 is before all others.
struct WriteReference {
  uint64_t batch = 0;
  size_t item = 0;
  constexpr auto operator<=>(const WriteReference&) const = default;
};

// An id that is not before any change of the revision.
inline EventId last_change_of(uint64_t revision) {
  return {revision, std::numeric_limits<uint32_t>::max()};
}

struct TrackingOptions {
  bool broadcast = false;
  bool opt_in = false;
  bool opt_out = false;
  bool no_loop = false;
  // The CLIENT ID of the connection that gets the invalidations instead, and its slot in its loop.
  // 0 if there is none.
  uint64_t redirect = 0;
  uint32_t redirect_slot = 0;
};

// An invalidation that must not be sent before the reply to a write. No keys: all keys have
// changed.
struct HeldInvalidation {
  WriteReference reply;
  std::string keys;
};

struct TrackingState {
  TrackingOptions options;
  // Ordered as in CLIENT TRACKINGINFO. Only for broadcasts.
  std::set<std::string, std::less<>> prefixes;
  // CLIENT CACHING was sent, so the next command or transaction is an exception to OPTIN or OPTOUT.
  bool caching = false;
  bool redirect_broken = false;

  // The connection's newest write whose changes have passed, and its newest write that was
  // answered.
  WriteReference changed;
  WriteReference answered;
  std::deque<HeldInvalidation> held;  // in the order of their replies
};

}  // namespace kvorum::server
