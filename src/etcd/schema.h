// The table of etcd's messages: the number, name and type of each field. The protobuf code takes
// its numbers from here at compile time, and the JSON gateway walks the table. Any thread.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace kvorum::etcd::schema {

enum Type : uint8_t { kBool, kInt64, kUint64, kEnum, kString, kBytes, kMessage };

struct Message;

struct Field {
  uint32_t tag = 0;
  std::string_view name;
  Type type = kMessage;
  const Message* message = nullptr;
  std::span<const std::string_view> values = {};  // of an enum, by their numbers
  bool is_repeated = false;
};

struct Message {
  // An unknown name does not compile.
  consteval uint32_t tag(std::string_view name) const {
    const Field* field = fields.data();
    while (field->name != name) ++field;
    return field->tag;
  }

  std::span<const Field> fields;
};

constexpr Field nested(uint32_t tag, std::string_view name, const Message& message) {
  return {tag, name, kMessage, &message};
}
constexpr Field enumerated(uint32_t tag, std::string_view name,
                           std::span<const std::string_view> values) {
  return {tag, name, kEnum, nullptr, values};
}
constexpr Field repeated(Field field) {
  field.is_repeated = true;
  return field;
}

#define KVORUM_ETCD_MESSAGE(name, ...)                   \
  inline constexpr Field name##Fields[] = {__VA_ARGS__}; \
  inline constexpr Message name {                        \
    name##Fields                                         \
  }

inline constexpr Message kEmpty{};

// Parts of several responses

KVORUM_ETCD_MESSAGE(kResponseHeader, {1, "cluster_id", kUint64}, {2, "member_id", kUint64},
                    {3, "revision", kInt64}, {4, "raft_term", kUint64});
inline constexpr Field kHeader = nested(1, "header", kResponseHeader);
KVORUM_ETCD_MESSAGE(kOnlyHeader, kHeader);
KVORUM_ETCD_MESSAGE(kKeyValue, {1, "key", kBytes}, {2, "create_revision", kInt64},
                    {3, "mod_revision", kInt64}, {4, "version", kInt64}, {5, "value", kBytes},
                    {6, "lease", kInt64});

// KV

inline constexpr std::string_view kSortOrders[] = {"NONE", "ASCEND", "DESCEND"};
inline constexpr std::string_view kSortTargets[] = {"KEY", "VERSION", "CREATE", "MOD", "VALUE"};
KVORUM_ETCD_MESSAGE(kRangeRequest, {1, "key", kBytes}, {2, "range_end", kBytes},
                    {3, "limit", kInt64}, {4, "revision", kInt64},
                    enumerated(5, "sort_order", kSortOrders),
                    enumerated(6, "sort_target", kSortTargets), {7, "serializable", kBool},
                    {8, "keys_only", kBool}, {9, "count_only", kBool},
                    {10, "min_mod_revision", kInt64}, {11, "max_mod_revision", kInt64},
                    {12, "min_create_revision", kInt64}, {13, "max_create_revision", kInt64});
KVORUM_ETCD_MESSAGE(kRangeResponse, kHeader, repeated(nested(2, "kvs", kKeyValue)),
                    {3, "more", kBool}, {4, "count", kInt64});
KVORUM_ETCD_MESSAGE(kRangeStreamResponse, nested(1, "range_response", kRangeResponse));

KVORUM_ETCD_MESSAGE(kPutRequest, {1, "key", kBytes}, {2, "value", kBytes}, {3, "lease", kInt64},
                    {4, "prev_kv", kBool}, {5, "ignore_value", kBool}, {6, "ignore_lease", kBool});
KVORUM_ETCD_MESSAGE(kPutResponse, kHeader, nested(2, "prev_kv", kKeyValue));

KVORUM_ETCD_MESSAGE(kDeleteRequest, {1, "key", kBytes}, {2, "range_end", kBytes},
                    {3, "prev_kv", kBool});
KVORUM_ETCD_MESSAGE(kDeleteResponse, kHeader, {2, "deleted", kInt64},
                    repeated(nested(3, "prev_kvs", kKeyValue)));

inline constexpr std::string_view kCompareResults[] = {"EQUAL", "GREATER", "LESS", "NOT_EQUAL"};
inline constexpr std::string_view kCompareTargets[] = {"VERSION", "CREATE", "MOD", "VALUE",
                                                       "LEASE"};
KVORUM_ETCD_MESSAGE(kCompare, enumerated(1, "result", kCompareResults),
                    enumerated(2, "target", kCompareTargets), {3, "key", kBytes},
                    {4, "version", kInt64}, {5, "create_revision", kInt64},
                    {6, "mod_revision", kInt64}, {7, "value", kBytes}, {8, "lease", kInt64},
                    {64, "range_end", kBytes});
// A transaction may contain transactions.
extern const Message kTxnRequest;
extern const Message kTxnResponse;
KVORUM_ETCD_MESSAGE(kRequestOp, nested(1, "request_range", kRangeRequest),
                    nested(2, "request_put", kPutRequest),
                    nested(3, "request_delete_range", kDeleteRequest),
                    nested(4, "request_txn", kTxnRequest));
KVORUM_ETCD_MESSAGE(kResponseOp, nested(1, "response_range", kRangeResponse),
                    nested(2, "response_put", kPutResponse),
                    nested(3, "response_delete_range", kDeleteResponse),
                    nested(4, "response_txn", kTxnResponse));
KVORUM_ETCD_MESSAGE(kTxnRequest, repeated(nested(1, "compare", kCompare)),
                    repeated(nested(2, "success", kRequestOp)),
                    repeated(nested(3, "failure", kRequestOp)));
KVORUM_ETCD_MESSAGE(kTxnResponse, kHeader, {2, "succeeded", kBool},
                    repeated(nested(3, "responses", kResponseOp)));

KVORUM_ETCD_MESSAGE(kCompactRequest, {1, "revision", kInt64}, {2, "physical", kBool});

// Watch

inline constexpr std::string_view kWatchFilters[] = {"NOPUT", "NODELETE"};
KVORUM_ETCD_MESSAGE(kWatchCreateRequest, {1, "key", kBytes}, {2, "range_end", kBytes},
                    {3, "start_revision", kInt64}, {4, "progress_notify", kBool},
                    repeated(enumerated(5, "filters", kWatchFilters)), {6, "prev_kv", kBool},
                    {7, "watch_id", kInt64}, {8, "fragment", kBool});
KVORUM_ETCD_MESSAGE(kWatchCancelRequest, {1, "watch_id", kInt64});
KVORUM_ETCD_MESSAGE(kWatchRequest, nested(1, "create_request", kWatchCreateRequest),
                    nested(2, "cancel_request", kWatchCancelRequest),
                    nested(3, "progress_request", kEmpty));
inline constexpr std::string_view kEventTypes[] = {"PUT", "DELETE"};
KVORUM_ETCD_MESSAGE(kEvent, enumerated(1, "type", kEventTypes), nested(2, "kv", kKeyValue),
                    nested(3, "prev_kv", kKeyValue));
KVORUM_ETCD_MESSAGE(kWatchResponse, kHeader, {2, "watch_id", kInt64}, {3, "created", kBool},
                    {4, "canceled", kBool}, {5, "compact_revision", kInt64},
                    {6, "cancel_reason", kString}, {7, "fragment", kBool},
                    repeated(nested(11, "events", kEvent)));

// Lease

KVORUM_ETCD_MESSAGE(kGrantRequest, {1, "TTL", kInt64}, {2, "ID", kInt64});
// The request of LeaseRevoke and LeaseKeepAlive, and an element of the list of leases.
KVORUM_ETCD_MESSAGE(kLeaseId, {1, "ID", kInt64});
KVORUM_ETCD_MESSAGE(kTimeToLiveRequest, {1, "ID", kInt64}, {2, "keys", kBool});
// Of LeaseTimeToLive. Those of LeaseGrant and LeaseKeepAlive end with the TTL.
KVORUM_ETCD_MESSAGE(kLeaseResponse, kHeader, {2, "ID", kInt64}, {3, "TTL", kInt64},
                    {4, "grantedTTL", kInt64}, repeated({5, "keys", kBytes}));
KVORUM_ETCD_MESSAGE(kLeasesResponse, kHeader, repeated(nested(2, "leases", kLeaseId)));

// Cluster and Maintenance

KVORUM_ETCD_MESSAGE(kMemberListRequest, {1, "linearizable", kBool});
KVORUM_ETCD_MESSAGE(kMember, {1, "ID", kUint64}, {2, "name", kString},
                    repeated({3, "peerURLs", kString}), repeated({4, "clientURLs", kString}),
                    {5, "isLearner", kBool});
KVORUM_ETCD_MESSAGE(kMemberListResponse, kHeader, repeated(nested(2, "members", kMember)));

inline constexpr std::string_view kAlarmActions[] = {"GET", "ACTIVATE", "DEACTIVATE"};
inline constexpr std::string_view kAlarmTypes[] = {"NONE", "NOSPACE", "CORRUPT"};
KVORUM_ETCD_MESSAGE(kAlarmRequest, enumerated(1, "action", kAlarmActions), {2, "memberID", kUint64},
                    enumerated(3, "alarm", kAlarmTypes));
KVORUM_ETCD_MESSAGE(kAlarmMember, {1, "memberID", kUint64}, enumerated(2, "alarm", kAlarmTypes));
KVORUM_ETCD_MESSAGE(kAlarmResponse, kHeader, repeated(nested(2, "alarms", kAlarmMember)));

KVORUM_ETCD_MESSAGE(kStatusResponse, kHeader, {2, "version", kString}, {3, "dbSize", kInt64},
                    {4, "leader", kUint64}, {5, "raftIndex", kUint64}, {6, "raftTerm", kUint64},
                    {7, "raftAppliedIndex", kUint64}, repeated({8, "errors", kString}),
                    {9, "dbSizeInUse", kInt64}, {10, "isLearner", kBool});
KVORUM_ETCD_MESSAGE(kMoveLeaderRequest, {1, "targetID", kUint64});

// Auth

KVORUM_ETCD_MESSAGE(kAuthenticateRequest, {1, "name", kString}, {2, "password", kString});
KVORUM_ETCD_MESSAGE(kAuthenticateResponse, kHeader, {2, "token", kString});
KVORUM_ETCD_MESSAGE(kAuthStatusResponse, kHeader, {2, "enabled", kBool},
                    {3, "authRevision", kUint64});

#undef KVORUM_ETCD_MESSAGE

}  // namespace kvorum::etcd::schema
