// Short names for the fields of etcd's responses, and the messages that several responses contain.
// Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "etcd/schema.h"

namespace kvorum::etcd {

namespace field {

// Every response begins with this field.
inline constexpr uint32_t kHeader = schema::kHeader.tag;

namespace range {
inline constexpr uint32_t kKvs = schema::kRangeResponse.tag("kvs");
inline constexpr uint32_t kMore = schema::kRangeResponse.tag("more");
inline constexpr uint32_t kCount = schema::kRangeResponse.tag("count");
}  // namespace range
namespace range_stream {
inline constexpr uint32_t kResponse = schema::kRangeStreamResponse.tag("range_response");
}  // namespace range_stream
namespace put {
inline constexpr uint32_t kPrevKv = schema::kPutResponse.tag("prev_kv");
}  // namespace put
namespace delete_range {
inline constexpr uint32_t kDeleted = schema::kDeleteResponse.tag("deleted");
inline constexpr uint32_t kPrevKvs = schema::kDeleteResponse.tag("prev_kvs");
}  // namespace delete_range
namespace txn {
inline constexpr uint32_t kSucceeded = schema::kTxnResponse.tag("succeeded");
inline constexpr uint32_t kResponses = schema::kTxnResponse.tag("responses");
}  // namespace txn
namespace op {
inline constexpr uint32_t kRange = schema::kResponseOp.tag("response_range");
inline constexpr uint32_t kPut = schema::kResponseOp.tag("response_put");
inline constexpr uint32_t kDeleteRange = schema::kResponseOp.tag("response_delete_range");
inline constexpr uint32_t kTxn = schema::kResponseOp.tag("response_txn");
}  // namespace op
namespace watch {
inline constexpr uint32_t kId = schema::kWatchResponse.tag("watch_id");
inline constexpr uint32_t kCreated = schema::kWatchResponse.tag("created");
inline constexpr uint32_t kCanceled = schema::kWatchResponse.tag("canceled");
inline constexpr uint32_t kCompactRevision = schema::kWatchResponse.tag("compact_revision");
inline constexpr uint32_t kCancelReason = schema::kWatchResponse.tag("cancel_reason");
inline constexpr uint32_t kFragment = schema::kWatchResponse.tag("fragment");
inline constexpr uint32_t kEvents = schema::kWatchResponse.tag("events");
}  // namespace watch
namespace event {
inline constexpr uint32_t kIsDelete = schema::kEvent.tag("type");
inline constexpr uint32_t kKv = schema::kEvent.tag("kv");
inline constexpr uint32_t kPrevKv = schema::kEvent.tag("prev_kv");
}  // namespace event
// Of LeaseGrant, LeaseKeepAlive and LeaseTimeToLive.
namespace lease {
inline constexpr uint32_t kId = schema::kLeaseResponse.tag("ID");
inline constexpr uint32_t kTtl = schema::kLeaseResponse.tag("TTL");
inline constexpr uint32_t kGrantedTtl = schema::kLeaseResponse.tag("grantedTTL");
inline constexpr uint32_t kKeys = schema::kLeaseResponse.tag("keys");
}  // namespace lease
namespace leases {
inline constexpr uint32_t kLeases = schema::kLeasesResponse.tag("leases");
inline constexpr uint32_t kIdOfLease = schema::kLeaseId.tag("ID");
}  // namespace leases
namespace member_list {
inline constexpr uint32_t kMembers = schema::kMemberListResponse.tag("members");
}  // namespace member_list
namespace member {
inline constexpr uint32_t kId = schema::kMember.tag("ID");
inline constexpr uint32_t kName = schema::kMember.tag("name");
inline constexpr uint32_t kPeerUrls = schema::kMember.tag("peerURLs");
inline constexpr uint32_t kClientUrls = schema::kMember.tag("clientURLs");
inline constexpr uint32_t kIsLearner = schema::kMember.tag("isLearner");
}  // namespace member
namespace alarm {
inline constexpr uint32_t kAlarms = schema::kAlarmResponse.tag("alarms");
inline constexpr uint32_t kMemberOfAlarm = schema::kAlarmMember.tag("memberID");
inline constexpr uint32_t kTypeOfAlarm = schema::kAlarmMember.tag("alarm");
}  // namespace alarm
namespace auth {
inline constexpr uint32_t kToken = schema::kAuthenticateResponse.tag("token");
inline constexpr uint32_t kEnabled = schema::kAuthStatusResponse.tag("enabled");
}  // namespace auth
namespace status {
inline constexpr uint32_t kVersion = schema::kStatusResponse.tag("version");
inline constexpr uint32_t kDbSize = schema::kStatusResponse.tag("dbSize");
inline constexpr uint32_t kLeader = schema::kStatusResponse.tag("leader");
inline constexpr uint32_t kRaftIndex = schema::kStatusResponse.tag("raftIndex");
inline constexpr uint32_t kRaftTerm = schema::kStatusResponse.tag("raftTerm");
inline constexpr uint32_t kRaftAppliedIndex = schema::kStatusResponse.tag("raftAppliedIndex");
inline constexpr uint32_t kErrors = schema::kStatusResponse.tag("errors");
inline constexpr uint32_t kDbSizeInUse = schema::kStatusResponse.tag("dbSizeInUse");
inline constexpr uint32_t kIsLearner = schema::kStatusResponse.tag("isLearner");
}  // namespace status

}  // namespace field

// The header of a response inside a transaction has only the revision.
struct Header {
  uint64_t cluster_id = 0;
  uint64_t member_id = 0;
  int64_t revision = 0;
  uint64_t raft_term = 0;

  // As the field kHeader.
  void append_to(std::string& out) const;
};

// A KeyValue without the bytes of its value, so that its size is known before they are read.
struct KeyValue {
  std::string_view key;
  int64_t create_revision = 0;
  int64_t mod_revision = 0;
  int64_t version = 0;
  size_t value_bytes = 0;
  int64_t lease = 0;

  // As the field `tag` of another message.
  size_t field_size(uint32_t tag) const;
  void append_to(std::string& out, uint32_t tag, std::string_view value) const;
};

}  // namespace kvorum::etcd
