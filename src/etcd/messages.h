// The numbers of the fields in etcd's responses, and the messages that several responses contain.
// requests.cc has the fields of requests. Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace kvorum::etcd {

namespace field {

// Every response begins with this field.
inline constexpr uint32_t kHeader = 1;

namespace range {
inline constexpr uint32_t kKvs = 2, kMore = 3, kCount = 4;
}
namespace range_stream {
inline constexpr uint32_t kResponse = 1;
}
namespace put {
inline constexpr uint32_t kPrevKv = 2;
}
namespace delete_range {
inline constexpr uint32_t kDeleted = 2, kPrevKvs = 3;
}
namespace txn {
inline constexpr uint32_t kSucceeded = 2, kResponses = 3;
}
// Of RequestOp and ResponseOp.
namespace op {
inline constexpr uint32_t kRange = 1, kPut = 2, kDeleteRange = 3, kTxn = 4;
}
namespace watch {
inline constexpr uint32_t kId = 2, kCreated = 3, kCanceled = 4, kCompactRevision = 5,
                          kCancelReason = 6, kFragment = 7, kEvents = 11;
}
namespace event {
inline constexpr uint32_t kIsDelete = 1, kKv = 2, kPrevKv = 3;
}
// Of LeaseGrant, LeaseKeepAlive and LeaseTimeToLive.
namespace lease {
inline constexpr uint32_t kId = 2, kTtl = 3, kGrantedTtl = 4, kKeys = 5;
}
namespace leases {
inline constexpr uint32_t kLeases = 2, kIdOfLease = 1;
}
namespace member_list {
inline constexpr uint32_t kMembers = 2;
}
namespace member {
inline constexpr uint32_t kId = 1, kName = 2, kPeerUrls = 3, kClientUrls = 4, kIsLearner = 5;
}
namespace alarm {
inline constexpr uint32_t kAlarms = 2, kMemberOfAlarm = 1, kTypeOfAlarm = 2;
}
namespace auth {
inline constexpr uint32_t kToken = 2, kEnabled = 2;
}
namespace status {
inline constexpr uint32_t kVersion = 2, kDbSize = 3, kLeader = 4, kRaftIndex = 5, kRaftTerm = 6,
                          kRaftAppliedIndex = 7, kErrors = 8, kDbSizeInUse = 9, kIsLearner = 10;
}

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
