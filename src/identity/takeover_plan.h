// What the members that are left know before a takeover, and what follows from it. Pure.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/event_id.h"
#include "base/result.h"
#include "identity/lineage.h"
#include "raft/types.h"

namespace kvorum::identity {

// Begins the reply to a confirmed takeover that has to be repeated after a wait.
inline constexpr std::string_view kVotersMayElect = "TRYAGAIN the voters may yet elect a leader";
// Begins the refusal if every member that has data has wrong ones.
inline constexpr std::string_view kNoIntactMember =
    "ERR no member that answers has data that are intact";

// The members that previews have named as the most advanced, and where their logs ended.
using Previewed = std::map<raft::NodeId, raft::EntryId>;

// Whether a member may run for election. The numbers are sent to peers.
enum class Candidacy : uint8_t {
  kUnknown = 0,  // it is receiving a snapshot, or its version does not say
  kNo = 1,
  kYes = 2,
};

// A member's answer to "standing".
struct Standing {
  raft::NodeId node;
  std::string cluster;
  raft::EntryId last;  // of its log
  UnixMillis last_stamp = 0;
  raft::Index applied;
  EventId applied_id;
  bool hears_leader = false;
  bool has_wrong_state = false;
  bool restarts = false;              // for a takeover
  raft::Configuration configuration;  // the newest
  Previewed previewed = {};           // at this node, since its start
  Candidacy candidacy = Candidacy::kUnknown;

  std::string encode() const;
  static std::optional<Standing> decode(std::string_view bytes);
};

struct TakeoverPlan {
  std::string cluster;  // that is given up
  raft::NodeId leader;
  std::string site;                // of the new voters
  std::vector<raft::NodeId> kept;  // the members of the new cluster
  raft::EntryId last = {};         // of the leader's log
  UnixMillis decided_at = 0;
  raft::Index former_begins_at = {};     // if a takeover has made `cluster` too; set by the leader
  std::vector<raft::NodeId> unfit = {};  // kept members whose data are damaged or wrong

  // Equal for plans that keep the same members and data.
  std::string id() const;
  // Checked lines with the names of the fields.
  std::string text() const;
  static std::optional<TakeoverPlan> parse(std::string_view text);
};

// The member with the newest log, preferably at `site`. Null if no member's state can be used.
const Standing* most_advanced(std::span<const Standing> standings, std::string_view site);
// Whether the cluster of `takeover` can never commit an entry, even with a leader: its founder's
// data are damaged, and no other member has received them.
bool is_stalled(std::span<const Standing> standings, const TakeoverRecord& takeover);
// Fails with an error reply if the members that have answered need no takeover, or cannot do one.
Result<TakeoverPlan> plan_takeover(std::span<const Standing> standings, const std::string& site);
// Whether the plan keeps a majority of the voters. It then relies on their electing nobody.
bool keeps_majority(std::span<const Standing> standings, const TakeoverPlan& plan);
// The members whose data the plan only gives up on an explicit request: replicas of a standby
// site, and members that had a newer log in a preview.
std::vector<raft::NodeId> awaited_members(std::span<const Standing> standings,
                                          const TakeoverPlan& plan);

// The first configuration of the new cluster. Its leader votes, and enough members at the site. If
// those are fewer than three, so do members elsewhere. The others are replicas.
raft::Configuration after_takeover(const raft::Configuration& before, const TakeoverPlan& plan);

}  // namespace kvorum::identity
