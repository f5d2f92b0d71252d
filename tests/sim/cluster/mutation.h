// Mutations: deliberate bugs, inserted one at a time where the simulation composes a node, to show
// that the checks find them.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

namespace kvorum::sim {

enum class Mutation : uint8_t {
  kNone,
  kForgetSync,            // the log reports a sync that it did not do
  kLoseVote,              // a write that contains only term and vote never reaches the log
  kAnswerWhenLogged,      // a write is answered once it is in the local log
  kReadBeforeApplied,     // a granted read does not wait until its index is applied
  kLeaseTwiceAsLong,      // reads trust the lease for twice its duration
  kLeaseAheadOfApplied,   // reads under the lease ignore the commit index
  kLeaseWithOldTime,      // after a pause, reads use the time from before it
  kResendAsNew,           // a batch that is forwarded again is executed again
  kIncarnationUsedAgain,  // a node uses the same incarnation at every start
  kForgetProposers,       // a checkpoint does not contain whose batches were executed
  kReplaceNotDurable,     // the log is reset before the snapshot is durable
  kCompactAhead,          // the log drops entries that no checkpoint contains
  kInputEndsReadPoint,    // input that arrives after a read point was requested invalidates it
  kFoundWithoutSilent,    // an empty node founds a cluster although listed nodes do not answer
  kNeverFindMoved,        // members are only dialled at their addresses in the configuration
  kKeepItemsDone,         // a rollback does not revert how much of an entry is done
  kFollowLeadersClock,    // cluster time is the leader's wall clock whenever that is ahead
  kFreezeTime,            // cluster time stops at a stamp from one day ahead
  kAssumeOwnTimeout,      // a lease assumes that all promises are as long as this node's own
  kIgnoreStall,           // a leader with a stalled disk does not hand over
  kCountFromArrival,      // a node considers itself as up to date as the last message received
  kRefuseExpiry,          // nothing expires while the leader is short of disk space
  kRepeatIncarnations,    // a node with a restored old folder repeats the numbers of its runs
  kSwallowEvents,         // sometimes watchers are not told about a transaction's changes
  kTrustWrongState,       // a member that is being rebuilt continues with its state as leader
  kKeepElements,          // a rollback does not revert the rows of elements
  kDueWorkAlone,          // a node does due work by its own clock, not when an entry tells it to
  kPopTwice,              // LPOP removes an element that nobody gets
  kRemoveRenamedRows,     // the rows of a collection are removed after it was renamed
  kForgetPending,         // entries that a consumer group delivers do not become pending
  kForgetFieldDeadlines,  // HSETEX sets fields that do not expire
  kSeedScriptsLocally,    // a script gets other random numbers on the node that has its client
  kKeepStoppedScript,     // the writes of a script that was stopped are not rolled back
  kForgetPromise,         // after a restart, a voter only defends its leader for its new timeout
  kKeepOldRules,          // a change of a user adds its rules, but removes none
  kMissUsersOfSnapshot,   // clients keep the users that they knew before a snapshot
  kUnrestrictedScripts,   // a user's permissions do not travel with its script
  kRenewNothing,          // RENEW reports success, but leaves the deadline
  kRenewForAnyone,        // RENEW does not compare the value
  kFetchFirstId,          // FETCH tells clients to watch from before what it returns
  kTrustOldUsers,         // a write does not name its caller, so only its node checks it
  kLoseReadyKeys,         // the scheduler forgets that an awaited key has changed
  kTimeOutEarly,          // it ends a blocked request before its deadline
  kForgetSuspended,       // it forgets a suspended request, instead of waking it
  kEtcdReadLocally,       // a linearizable read of etcd's API is served from the local state
  kEtcdRepeatPut,         // a put with an unknown outcome is sent again
  kEtcdRenewNothing,      // a keep-alive reports success, but leaves the deadline
  kEtcdSkipChange,        // a read for watches sometimes lacks its last change
  kEtcdRepeatChange,      // watches sometimes read their last revision again
  kEtcdProgressAhead,     // progress names the node's revision, not the one that was delivered
};

struct MutationName {
  Mutation mutation;
  std::string_view name;
  // True if it only breaks timing guarantees.
  bool delays = false;
  // True if only scripts can reveal it.
  bool needs_scripts = false;
  // True if it is a bug of the client loops (loop_tamper.h). Runs with other mutations have none.
  bool needs_loops = false;
  // True if it is a bug of etcd's port (etcd/tamper.h). It implies the hazard `etcd`.
  bool needs_etcd = false;
};

inline constexpr std::array kMutations = {
    MutationName{Mutation::kForgetSync, "forget_sync"},
    MutationName{Mutation::kLoseVote, "lose_vote"},
    MutationName{Mutation::kAnswerWhenLogged, "answer_when_logged"},
    MutationName{Mutation::kReadBeforeApplied, "read_before_applied"},
    MutationName{Mutation::kLeaseTwiceAsLong, "lease_twice_as_long"},
    MutationName{Mutation::kLeaseAheadOfApplied, "lease_ahead_of_applied"},
    MutationName{Mutation::kLeaseWithOldTime, "lease_with_old_time"},
    MutationName{Mutation::kResendAsNew, "resend_as_new"},
    MutationName{Mutation::kIncarnationUsedAgain, "incarnation_used_again"},
    MutationName{Mutation::kForgetProposers, "forget_proposers"},
    MutationName{Mutation::kReplaceNotDurable, "replace_not_durable"},
    MutationName{Mutation::kCompactAhead, "compact_ahead"},
    MutationName{Mutation::kInputEndsReadPoint, "input_ends_read_point", true},
    MutationName{Mutation::kFoundWithoutSilent, "found_without_silent"},
    MutationName{Mutation::kNeverFindMoved, "never_find_moved", true},
    MutationName{Mutation::kKeepItemsDone, "keep_items_done"},
    MutationName{Mutation::kFollowLeadersClock, "follow_leaders_clock"},
    MutationName{Mutation::kFreezeTime, "freeze_time"},
    MutationName{Mutation::kAssumeOwnTimeout, "assume_own_timeout"},
    MutationName{Mutation::kIgnoreStall, "ignore_stall", true},
    MutationName{Mutation::kCountFromArrival, "count_from_arrival"},
    MutationName{Mutation::kRefuseExpiry, "refuse_expiry", true},
    MutationName{Mutation::kRepeatIncarnations, "repeat_incarnations", true},
    MutationName{Mutation::kSwallowEvents, "swallow_events"},
    MutationName{Mutation::kTrustWrongState, "trust_wrong_state", true},
    MutationName{Mutation::kKeepElements, "keep_elements"},
    MutationName{Mutation::kDueWorkAlone, "due_work_alone"},
    MutationName{Mutation::kPopTwice, "pop_twice"},
    MutationName{Mutation::kRemoveRenamedRows, "remove_renamed_rows"},
    MutationName{Mutation::kForgetPending, "forget_pending"},
    MutationName{Mutation::kForgetFieldDeadlines, "forget_field_deadlines"},
    MutationName{.mutation = Mutation::kSeedScriptsLocally,
                 .name = "seed_scripts_locally",
                 .needs_scripts = true},
    MutationName{.mutation = Mutation::kKeepStoppedScript,
                 .name = "keep_stopped_script",
                 .needs_scripts = true},
    MutationName{Mutation::kForgetPromise, "forget_promise"},
    MutationName{Mutation::kKeepOldRules, "keep_old_rules"},
    MutationName{Mutation::kMissUsersOfSnapshot, "miss_users_of_snapshot"},
    MutationName{.mutation = Mutation::kUnrestrictedScripts,
                 .name = "unrestricted_scripts",
                 .needs_scripts = true},
    MutationName{Mutation::kRenewNothing, "renew_nothing"},
    MutationName{Mutation::kRenewForAnyone, "renew_for_anyone"},
    MutationName{Mutation::kFetchFirstId, "fetch_first_id"},
    MutationName{Mutation::kTrustOldUsers, "trust_old_users"},
    MutationName{.mutation = Mutation::kLoseReadyKeys,
                 .name = "lose_ready_keys",
                 .delays = true,
                 .needs_loops = true},
    MutationName{
        .mutation = Mutation::kTimeOutEarly, .name = "time_out_early", .needs_loops = true},
    MutationName{.mutation = Mutation::kForgetSuspended,
                 .name = "forget_suspended",
                 .delays = true,
                 .needs_loops = true},
    MutationName{
        .mutation = Mutation::kEtcdReadLocally, .name = "etcd_read_locally", .needs_etcd = true},
    MutationName{
        .mutation = Mutation::kEtcdRepeatPut, .name = "etcd_repeat_put", .needs_etcd = true},
    MutationName{
        .mutation = Mutation::kEtcdRenewNothing, .name = "etcd_renew_nothing", .needs_etcd = true},
    MutationName{
        .mutation = Mutation::kEtcdSkipChange, .name = "etcd_skip_change", .needs_etcd = true},
    MutationName{
        .mutation = Mutation::kEtcdRepeatChange, .name = "etcd_repeat_change", .needs_etcd = true},
    MutationName{.mutation = Mutation::kEtcdProgressAhead,
                 .name = "etcd_progress_ahead",
                 .needs_etcd = true},
};

}  // namespace kvorum::sim
