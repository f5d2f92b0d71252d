// The commands through which the etcd port uses its node. No other client can send them. Each has
// one argument, and replies with one string or an error (errors.h). Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/event_id.h"
#include "etcd/body.h"
#include "etcd/requests.h"

namespace kvorum::etcd {

// These take the request of etcd's call, and reply with a Response. The quick reads give up with
// Fault::kTakesLong.
inline constexpr std::string_view kQuickRange = "etcd.quickrange";
inline constexpr std::string_view kLongRange = "etcd.range";
inline constexpr std::string_view kQuickReadTxn = "etcd.quickreadtxn";
inline constexpr std::string_view kLongReadTxn = "etcd.readtxn";
inline constexpr std::string_view kPut = "etcd.put";
inline constexpr std::string_view kDeleteRange = "etcd.deleterange";
inline constexpr std::string_view kTxn = "etcd.txn";
inline constexpr std::string_view kCompact = "etcd.compact";
inline constexpr std::string_view kAutoCompact = "etcd.autocompact";  // no client has asked for it
inline constexpr std::string_view kGrant = "etcd.grant";
inline constexpr std::string_view kRevoke = "etcd.revoke";
inline constexpr std::string_view kKeepAlive = "etcd.keepalive";
inline constexpr std::string_view kTimeToLive = "etcd.timetolive";
inline constexpr std::string_view kLeases = "etcd.leases";
// These take an Announcement, and reply with a Response. The list shows the announcement as if it
// were stored.
inline constexpr std::string_view kAnnounce = "etcd.announce";
inline constexpr std::string_view kMembers = "etcd.members";
// Takes an age in milliseconds, in decimal digits, or nothing. Replies with a Summary.
inline constexpr std::string_view kSummary = "etcd.summary";
// Takes nothing. Replies with a Summary that also counts the leases.
inline constexpr std::string_view kCensus = "etcd.census";
// Takes WatchedRanges. Replies with a Summary, unless the user may not read them.
inline constexpr std::string_view kMayWatch = "etcd.maywatch";
// SliceQuery and Slice.
inline constexpr std::string_view kSlice = "etcd.slice";
// ChangesQuery and Changes.
inline constexpr std::string_view kChanges = "etcd.changes";

// The decoders below return nothing for malformed bytes. Their views point into those bytes.

//   response = revision:varint body
struct Response {
  int64_t revision = 0;
  Body body = {};

  // All but the body's literal bytes, which follow.
  std::string encode_front() const;
  static std::optional<Response> decode(std::string_view bytes);
};

//   announcement = node:varint url:string*
struct Announcement {
  uint64_t node = 0;
  std::vector<std::string> urls = {};

  std::string encode() const;
  static std::optional<Announcement> decode(std::string_view bytes);
};

struct Summary {
  int64_t revision = 0;
  int64_t floor = 0;       // the revision of the last compaction
  int64_t removed_to = 0;  // the space of a compaction up to this revision is free
  int64_t aged = 0;        // the revision that was current at that age; 0 if it is compacted
  uint64_t bytes = 0;
  uint64_t keys = 0;
  uint64_t leases = 0;

  std::string encode() const;
  static std::optional<Summary> decode(std::string_view bytes);
};

//   ranges = (key:string end:string)*
struct WatchedRanges {
  std::vector<KeyRange> ranges = {};

  std::string encode() const;
  static std::optional<WatchedRanges> decode(std::string_view bytes);
};

// Asks for the next fields of a Body::Run. `ids` may end in the middle of an id.
struct SliceQuery {
  static constexpr size_t kIdBytesMax = 16 << 10;

  uint32_t tag = 0;
  Form form = Form::kKeyValue;
  uint64_t revision_before = 0;
  std::string_view ids;

  std::string encode() const;
  static std::optional<SliceQuery> decode(std::string_view bytes);
};

// It has at least one field.
struct Slice {
  size_t id_bytes = 0;  // of the query, that it has used
  uint64_t last_revision = 0;
  std::string_view fields;

  std::string encode() const;
  static std::optional<Slice> decode(std::string_view bytes);
};

struct ChangesQuery {
  EventId from;
  uint64_t through = 0;  // a revision
  bool with_previous = false;
  std::vector<KeyRange> ranges = {};  // none: all keys

  std::string encode() const;
  static std::optional<ChangesQuery> decode(std::string_view bytes);
};

// They end with a revision, unless they are part of a single large revision.
struct Changes {
  struct Change {
    EventId id;
    std::string_view key;
    bool is_delete = false;
    size_t event_bytes = 0;         // the fields of its Event, without prev_kv
    size_t previous_bytes = 0;      // the field prev_kv
    std::string_view content = {};  // both, or empty in a large revision

    void append_to(std::string& out) const;
  };

  int64_t revision = 0;
  int64_t compacted = 0;  // not 0: the changes are gone, and this is the floor
  EventId next;
  std::vector<Change> changes = {};

  // All but the changes, which follow.
  std::string encode_front() const;
  static std::optional<Changes> decode(std::string_view bytes);
};

}  // namespace kvorum::etcd
