// Reads the history of changes through its streams (docs/guides/watches.md). Main thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/event_id.h"
#include "client/remote.h"

namespace kvorum::cli {

struct HistoryEntry {
  EventId id;
  std::string event;
  std::string key;
  uint64_t time_ms = 0;  // only WITHTIMES
  std::optional<std::string> value;
  // Only WITHPREVIOUS.
  struct Previous {
    std::string kind;
    bool had_deadline = false;
    std::optional<EventId> id;  // of the replaced version, if the history has only that
    std::string text;
    std::vector<std::pair<std::string, std::string>> fields;
  } previous;
  bool is_unversioned = false;  // the node says that the history keeps no values of the key
};

// The name of the stream with the changes of these keys.
std::string history_name(const std::string& pattern);
// `reply` is that of XRANGE or XREVRANGE.
Result<std::vector<HistoryEntry>> parse_history(const resp::Value& reply);

// The functions below never repeat a request, so all that they read comes from one node.
using TakeEntry = std::function<bool(HistoryEntry& entry)>;
enum class Direction : uint8_t {
  kForward,  // after `start`; fails with kCompacted if some are gone, unless `start` has revision 0
  kBack,     // those that still exist up to `start`, newest first
};
// Passes the changes to `take`, until it returns false.
client::Expected<void> read_history(client::Remote& client, Direction direction,
                                    const std::string& pattern, EventId start,
                                    const TakeEntry& take);
// The newest change of any key that has left the history; 0-0 if it has them all.
client::Expected<EventId> read_history_floor(client::Remote& client, const std::string& pattern);

// Names the command that makes the history keep the values of the keys with this prefix.
std::string versions_advice(client::Remote& client, const std::string& prefix);

// A failure that is no reply of a node.
tl::unexpected<client::Error> own_failure(std::string message);

}  // namespace kvorum::cli
