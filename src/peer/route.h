// Route: chooses which of a link's two connections carries a message. Pure functions, also used by
// simulated networks.
#pragma once

#include <cstdint>
#include <optional>

#include "peer/messages.h"
#include "raft/types.h"

namespace kvorum::peer {

// Whether the message must not overtake earlier ones of which this is true.
bool keeps_order(const Message& message);

// The part of a heartbeat that may overtake entries: its term, round and commit index. It keeps
// leader and follower in contact. It does not ask about an entry, because one that is still on its
// way would appear to be missing and be sent again with everything after it. Nothing if `message`
// is not a heartbeat.
std::optional<raft::Envelope> urgent_part(const Message& message);
// True if the heartbeat is identical to its urgent part.
bool asks_nothing(const Message& heartbeat);

struct Route {
  enum class Connection : uint8_t { kNone, kQuick, kBulk };

  std::optional<raft::Envelope> urgent;  // sent first, on the quick connection
  Connection message = Connection::kQuick;
};

// Chooses the routes for all messages from one node to another.
class Router {
 public:
  // Must be called once for each message, in sending order.
  Route route(const Message& message);

 private:
  // The newest heartbeat whose urgent part was sent.
  raft::Term term_;
  uint64_t round_ = 0;
};

}  // namespace kvorum::peer
