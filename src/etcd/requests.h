// The requests of etcd's API. They point into the protobuf message that they were decoded from.
// Writes are logged as these messages, so what the decoders accept is part of the log's format.
// Any thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <variant>
#include <vector>

#include "etcd/errors.h"

namespace kvorum::etcd {

// etcd's defaults: the longest write, and the longest message of any kind.
inline constexpr size_t kWriteBytesMax = 3 << 19;
inline constexpr size_t kMessageBytesMax = kWriteBytesMax + (512 << 10);
inline constexpr size_t kTxnOpsMax = 128;

struct KeyRange {
  static constexpr std::string_view kNoEnd{"\0", 1};

  std::string_view key;
  std::string_view end;  // excluded; empty: only `key`

  bool is_single() const { return end.empty(); }
  bool contains(std::string_view other) const {
    return is_single() ? other == key : other >= key && (end == kNoEnd || other < end);
  }
};

struct RangeRequest {
  enum class Order : int32_t { kNone, kAscend, kDescend };
  enum class Target : int32_t { kKey, kVersion, kCreate, kMod, kValue };

  KeyRange range;
  int64_t limit = 0;
  int64_t revision = 0;
  Order order = Order::kNone;
  Target target = Target::kKey;
  bool serializable = false;
  bool keys_only = false;
  bool count_only = false;
  int64_t min_mod = 0;
  int64_t max_mod = 0;
  int64_t min_create = 0;
  int64_t max_create = 0;
};

struct PutRequest {
  std::string_view key;
  std::string_view value;
  int64_t lease = 0;
  bool prev_kv = false;
  bool ignore_value = false;
  bool ignore_lease = false;
};

struct DeleteRequest {
  KeyRange range;
  bool prev_kv = false;
};

// As in etcd, an unknown target compares as equal, and an unknown result always holds.
struct Compare {
  enum class Result : int32_t { kEqual, kGreater, kLess, kNotEqual };
  enum class Target : int32_t { kVersion, kCreate, kMod, kValue, kLease };

  Result result = Result::kEqual;
  Target target = Target::kVersion;
  KeyRange range;
  int64_t number = 0;
  std::string_view value;
};

struct Op;
struct TxnRequest {
  std::vector<Compare> compares;
  std::vector<Op> success;
  std::vector<Op> failure;
};
struct Op {
  std::variant<std::monostate, RangeRequest, PutRequest, DeleteRequest, TxnRequest> request;
};

struct CompactRequest {
  int64_t revision = 0;
  bool physical = false;
};

struct GrantRequest {
  int64_t ttl_s = 0;
  int64_t id = 0;
};

// Of LeaseRevoke and LeaseKeepAlive.
struct LeaseRequest {
  int64_t id = 0;
};

struct TimeToLiveRequest {
  int64_t id = 0;
  bool keys = false;
};

struct MemberListRequest {
  bool linearizable = false;
};

struct AlarmRequest {
  enum class Action : int32_t { kGet, kActivate, kDeactivate };
  enum class Type : int32_t { kAny, kNoSpace, kCorrupt };

  Action action = Action::kGet;
  Type type = Type::kAny;
};

struct AuthenticateRequest {
  std::string_view name;
  std::string_view password;
};

struct MoveLeaderRequest {
  uint64_t target = 0;
};

struct EmptyRequest {};

struct WatchRequest {
  enum class Kind : uint8_t { kUnknown, kCreate, kCancel, kProgress };

  Kind kind = Kind::kUnknown;
  int64_t id = 0;
  KeyRange range;
  int64_t start_revision = 0;
  bool progress_notify = false;
  bool no_put = false;
  bool no_delete = false;
  bool prev_kv = false;
  bool fragment = false;
};

// For each of the types above whose name ends in Request. Fails with the error that etcd gives
// before it looks at its data.
template <class Request>
Checked<Request> decode(std::string_view message);

// What the operations of a transaction do, in any of its branches.
struct TxnTraits {
  bool writes = false;
  bool serializable = false;  // it only reads, and all its ranges allow stale data
  bool is_brief = true;       // it concerns single keys at the current revision
};
TxnTraits traits_of(const TxnRequest& request);

}  // namespace kvorum::etcd
