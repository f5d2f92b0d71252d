// StateTransfer: what a watch `@state` still lacks. The keys are read in slices, each from the
// newest state, so no view is held and no history is needed. Changes between the slices are passed
// on if their key was sent already, and are otherwise left to a later slice. A key whose change
// does not carry its new content is sent again in the same way.
// Invariant: once it is complete, the client has exactly the state after the last change that was
// passed to follow(). Used by one thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/key_selection.h"
#include "server/session/subscription.h"
#include "server/watch/key_building.h"

namespace kvorum::server {

class StateTransfer {
 public:
  // The subscription must not move.
  explicit StateTransfer(const Subscription& subscription);

  bool is_complete() const { return !next_key_ && !current_ && unread_.empty(); }
  // Whether the client must first be told to forget what it has.
  bool begins() const { return begins_; }
  void start_over();

  // Call this for every change that the watch selects. Returns whether the client must get it.
  bool follow(const command::HistoryEvent& event);
  // The size for the next slice, with which the transfer outruns new keys.
  size_t slice_bytes() const;
  // The slice's view must be the state after the last change that was passed to follow().
  void advance(uint64_t string_bytes_max, BuildingSlice& slice);

 private:
  // True for a key that was replaced while it was being sent. That may happen again and again, so
  // it waits for the end of the scan.
  using Unread = std::map<std::string, bool, std::less<>>;

  bool skip(const command::HistoryEvent& event);
  void read_again(std::string_view key, bool was_interrupted);
  void take_unread(Unread::iterator key);
  bool may_read(std::string_view key, const storage::Record& record) const;
  bool send_key(const storage::Record& record, BuildingSlice& slice);
  bool continue_key(BuildingSlice& slice);
  bool resend_key(Unread::iterator unread, BuildingSlice& slice);
  void scan(BuildingSlice& slice);

  const Subscription& subscription_;
  const uint32_t database_;
  const KeySelection selection_;
  const bool describes_keys_;
  uint64_t string_bytes_max_ = 0;  // of the current slice
  bool begins_ = true;
  std::optional<std::string> next_key_;  // of the scan, not qualified; nullopt: it has ended
  std::optional<KeyBuilding> current_;   // a key that was sent in part
  // Keys before `next_key_` that must be sent again.
  Unread unread_;
  size_t unread_bytes_ = 0;
  size_t scanned_bytes_ = 0;  // what it would cost to start over
  size_t skipped_bytes_ = 0;  // of the changes since the last slice
};

}  // namespace kvorum::server
