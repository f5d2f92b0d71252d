// Link: the protocol of one connection to etcd's API, gRPC or the JSON gateway, with one call at a
// time. It has no socket. It reduces each response to what the workloads check, and copies no
// values. Used by one thread. What breaks the protocol ends the program.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "benchmarks/load/timing.h"

namespace kvorum::benchmarks {

enum class Method : uint8_t {
  kPut,
  kRange,
  kDeleteRange,
  kUpdate,   // Kubernetes' Txn: if the key has `revision`, put it, and otherwise read it
  kPutMany,  // a Txn of nothing but puts; only over gRPC
  kCompact,
  kLeaseGrant,
  kLeaseKeepAlive,
  kLeaseTimeToLive,
  kLeaseRevoke,
  kStatus,
  kMemberList,
  kWatch,  // with prev_kv, from `revision`
};

struct MethodNames {
  std::string_view name;
  std::string_view grpc_path;
  std::string_view json_path;
};

// In the order of Method.
inline constexpr std::array<MethodNames, 13> kMethods{{
    {"Put", "/etcdserverpb.KV/Put", "/v3/kv/put"},
    {"Range", "/etcdserverpb.KV/Range", "/v3/kv/range"},
    {"DeleteRange", "/etcdserverpb.KV/DeleteRange", "/v3/kv/deleterange"},
    {"Txn", "/etcdserverpb.KV/Txn", "/v3/kv/txn"},
    {"Txn of puts", "/etcdserverpb.KV/Txn", "/v3/kv/txn"},
    {"Compact", "/etcdserverpb.KV/Compact", "/v3/kv/compaction"},
    {"LeaseGrant", "/etcdserverpb.Lease/LeaseGrant", "/v3/lease/grant"},
    {"LeaseKeepAlive", "/etcdserverpb.Lease/LeaseKeepAlive", "/v3/lease/keepalive"},
    {"LeaseTimeToLive", "/etcdserverpb.Lease/LeaseTimeToLive", "/v3/lease/timetolive"},
    {"LeaseRevoke", "/etcdserverpb.Lease/LeaseRevoke", "/v3/lease/revoke"},
    {"Status", "/etcdserverpb.Maintenance/Status", "/v3/maintenance/status"},
    {"MemberList", "/etcdserverpb.Cluster/MemberList", "/v3/cluster/member/list"},
    {"Watch", "/etcdserverpb.Watch/Watch", "/v3/watch"},
}};

inline const MethodNames& names_of(Method method) {
  return kMethods[static_cast<size_t>(method)];
}

// All keys have this size, and each value begins with its key. As the size is a multiple of three,
// the same holds in base64.
inline constexpr size_t kKeyBytes = 30;

struct Request {
  Method method = Method::kPut;
  std::string_view key = {};
  std::string_view range_end = {};
  std::string_view value = {};
  int64_t limit = 0;
  int64_t revision = 0;
  int64_t lease = 0;
  int64_t ttl_s = 0;
  std::span<const std::string> values = {};  // of kPutMany
  // Every message of the response is a Reply. Over gRPC, more requests may follow.
  bool is_stream = false;
};

struct Reply {
  size_t connection = 0;
  Method method = Method::kPut;
  Clock::time_point at = {};
  std::string error = {};  // if not empty, the call has ended and nothing below is valid

  int64_t revision = 0;
  int64_t count = 0;       // keys in the range, deleted keys, or members
  bool succeeded = false;  // the compare held, the watch was created, or the member has a leader
  int64_t lease = 0;
  int64_t ttl_s = 0;

  // The pairs of a range, or the new pairs of events.
  size_t pairs = 0;
  std::string first_key = {};
  std::string last_key = {};
  int64_t first_mod_revision = 0;
  int64_t last_mod_revision = 0;
  // These two include the events' previous pairs.
  size_t own_values = 0;  // that begin with their key
  size_t value_bytes = 0;
};

class Link {
 public:
  virtual ~Link() = default;

  // Begins a call, or continues the open stream.
  virtual void call(const Request& request) = 0;
  // Appends the replies that `input` completes. The caller sets their `connection` and `at`.
  virtual void receive(std::string_view input, std::vector<Reply>& replies) = 0;
  virtual void take_output(std::string& out) = 0;
};

std::unique_ptr<Link> new_grpc_link(bool is_encrypted);
std::unique_ptr<Link> new_json_link();

}  // namespace kvorum::benchmarks
