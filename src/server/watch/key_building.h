// KeyBuilding: the events that would build one key from nothing, in slices. The key may change
// between the slices. Each slice must be read from the state after the last change that was passed
// to follow(), and the receiver must apply the changes for which follow() returns true.
// Used by one thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/function_ref.h"
#include "state/collection/stream_id.h"
#include "state/event.h"
#include "state/keyspace.h"

namespace kvorum::server {

// Where the events of one slice go, and how many more fit.
struct BuildingSlice {
  // What a message, or a look at a key, costs besides its bytes.
  static constexpr size_t kOverheadBytes = 64;

  // Nothing is due at its time: such keys and fields still get their own event.
  command::Keyspace& keys;
  const storage::Reader& reader;  // of its view
  FunctionRef<void(const command::HistoryEvent&)> send;
  size_t budget = 0;

  void spend(size_t bytes) { budget -= std::min(budget, bytes + kOverheadBytes); }
  // False: the view is lost, so what was read last may be wrong, and nothing was sent.
  bool tell(const command::HistoryEvent& event);
};

class KeyBuilding {
 public:
  // `key` is qualified.
  explicit KeyBuilding(std::string key) : key_(std::move(key)) {}

  const std::string& key() const { return key_; }
  // `record` is the key's, as stored. A longer string than `string_bytes_max` comes without its
  // value. Returns whether the key is complete.
  bool advance(const storage::Record& record, uint64_t string_bytes_max, BuildingSlice& slice);
  // For a change of an element or a deadline. False: a later slice will show it.
  bool follow(const command::HistoryEvent& event);

 private:
  bool tell(const command::EventKind& kind, std::optional<std::string_view> value,
            BuildingSlice& slice) const;
  bool ends_slice(std::string_view member, const BuildingSlice& slice);
  bool tell_string(const storage::Record& record, uint64_t bytes_max, BuildingSlice& slice) const;
  bool tell_hash(std::string_view stored, BuildingSlice& slice);
  bool tell_set(std::string_view stored, BuildingSlice& slice);
  bool tell_sorted_set(std::string_view stored, BuildingSlice& slice);
  bool tell_list(std::string_view stored, BuildingSlice& slice);
  bool tell_stream(std::string_view stored, BuildingSlice& slice);
  bool follow_list(uint8_t kind, std::string_view value);

  std::string key_;
  EventId modified_;
  // Of a hash, set or sorted set: the members before this place were sent (elements.h).
  uint64_t place_ = 1;
  // Of a list: the receiver has the first `sent_` of `length_` elements.
  uint64_t sent_ = 0;
  uint64_t length_ = 0;
  // Of a stream: the entries up to this one were sent.
  command::StreamId entry_;
};

}  // namespace kvorum::server
