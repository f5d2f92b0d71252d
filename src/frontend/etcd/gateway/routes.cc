#include "frontend/etcd/gateway/routes.h"

#include <algorithm>

namespace kvorum::etcd::gateway {

namespace {

constexpr std::string_view kVersionPrefixes[] = {"/v3/", "/v3beta/"};

constexpr Route kRoutes[] = {
    {"kv/range", "/etcdserverpb.KV/Range", &schema::kRangeRequest, &schema::kRangeResponse},
    {"kv/put", "/etcdserverpb.KV/Put", &schema::kPutRequest, &schema::kPutResponse},
    {"kv/txn", "/etcdserverpb.KV/Txn", &schema::kTxnRequest, &schema::kTxnResponse},
    {"kv/deleterange", "/etcdserverpb.KV/DeleteRange", &schema::kDeleteRequest,
     &schema::kDeleteResponse},
    {"kv/compaction", "/etcdserverpb.KV/Compact", &schema::kCompactRequest},
    {"watch", "/etcdserverpb.Watch/Watch", &schema::kWatchRequest, &schema::kWatchResponse, true},
    {"lease/keepalive", "/etcdserverpb.Lease/LeaseKeepAlive", &schema::kLeaseId,
     &schema::kLeaseResponse, true},
    {"lease/grant", "/etcdserverpb.Lease/LeaseGrant", &schema::kGrantRequest,
     &schema::kLeaseResponse},
    {"lease/revoke", "/etcdserverpb.Lease/LeaseRevoke", &schema::kLeaseId},
    {"lease/timetolive", "/etcdserverpb.Lease/LeaseTimeToLive", &schema::kTimeToLiveRequest,
     &schema::kLeaseResponse},
    {"lease/leases", "/etcdserverpb.Lease/LeaseLeases", &schema::kEmpty, &schema::kLeasesResponse},
    {"kv/lease/revoke", "/etcdserverpb.Lease/LeaseRevoke", &schema::kLeaseId},
    {"kv/lease/timetolive", "/etcdserverpb.Lease/LeaseTimeToLive", &schema::kTimeToLiveRequest,
     &schema::kLeaseResponse},
    {"kv/lease/leases", "/etcdserverpb.Lease/LeaseLeases", &schema::kEmpty,
     &schema::kLeasesResponse},
    {"cluster/member/list", "/etcdserverpb.Cluster/MemberList", &schema::kMemberListRequest,
     &schema::kMemberListResponse},
    {"maintenance/status", "/etcdserverpb.Maintenance/Status", &schema::kEmpty,
     &schema::kStatusResponse},
    {"maintenance/alarm", "/etcdserverpb.Maintenance/Alarm", &schema::kAlarmRequest,
     &schema::kAlarmResponse},
    {"maintenance/defragment", "/etcdserverpb.Maintenance/Defragment"},
    {"maintenance/transfer-leadership", "/etcdserverpb.Maintenance/MoveLeader",
     &schema::kMoveLeaderRequest},
    {"auth/authenticate", "/etcdserverpb.Auth/Authenticate", &schema::kAuthenticateRequest,
     &schema::kAuthenticateResponse},
    {"auth/status", "/etcdserverpb.Auth/AuthStatus", &schema::kEmpty, &schema::kAuthStatusResponse},
    // The service refuses these, and says what to use instead.
    {"cluster/member/add", "/etcdserverpb.Cluster/MemberAdd"},
    {"cluster/member/remove", "/etcdserverpb.Cluster/MemberRemove"},
    {"cluster/member/update", "/etcdserverpb.Cluster/MemberUpdate"},
    {"cluster/member/promote", "/etcdserverpb.Cluster/MemberPromote"},
    {"maintenance/hash", "/etcdserverpb.Maintenance/Hash"},
    {"maintenance/hashkv", "/etcdserverpb.Maintenance/HashKV"},
    {"maintenance/snapshot", "/etcdserverpb.Maintenance/Snapshot"},
    {"maintenance/downgrade", "/etcdserverpb.Maintenance/Downgrade"},
    {"auth/enable", "/etcdserverpb.Auth/AuthEnable"},
    {"auth/disable", "/etcdserverpb.Auth/AuthDisable"},
    {"auth/user/add", "/etcdserverpb.Auth/UserAdd"},
    {"auth/user/get", "/etcdserverpb.Auth/UserGet"},
    {"auth/user/list", "/etcdserverpb.Auth/UserList"},
    {"auth/user/delete", "/etcdserverpb.Auth/UserDelete"},
    {"auth/user/changepw", "/etcdserverpb.Auth/UserChangePassword"},
    {"auth/user/grant", "/etcdserverpb.Auth/UserGrantRole"},
    {"auth/user/revoke", "/etcdserverpb.Auth/UserRevokeRole"},
    {"auth/role/add", "/etcdserverpb.Auth/RoleAdd"},
    {"auth/role/get", "/etcdserverpb.Auth/RoleGet"},
    {"auth/role/list", "/etcdserverpb.Auth/RoleList"},
    {"auth/role/delete", "/etcdserverpb.Auth/RoleDelete"},
    {"auth/role/grant", "/etcdserverpb.Auth/RoleGrantPermission"},
    {"auth/role/revoke", "/etcdserverpb.Auth/RoleRevokePermission"},
    {"lock/lock", "/v3lockpb.Lock/Lock"},
    {"lock/unlock", "/v3lockpb.Lock/Unlock"},
    {"election/campaign", "/v3electionpb.Election/Campaign"},
    {"election/proclaim", "/v3electionpb.Election/Proclaim"},
    {"election/leader", "/v3electionpb.Election/Leader"},
    {"election/observe", "/v3electionpb.Election/Observe"},
    {"election/resign", "/v3electionpb.Election/Resign"},
};

}  // namespace

const Route* find_route(std::string_view path) {
  for (const std::string_view prefix : kVersionPrefixes) {
    if (!path.starts_with(prefix)) continue;
    const Route* found = std::ranges::find(kRoutes, path.substr(prefix.size()), &Route::path);
    if (found != std::end(kRoutes)) return found;
  }
  return nullptr;
}

}  // namespace kvorum::etcd::gateway
