#include "identity/takeover_plan.h"

#include <algorithm>
#include <map>
#include <set>
#include <sstream>
#include <utility>

#include "base/bytes.h"
#include "base/checked_lines.h"
#include "base/crc32c.h"
#include "base/feature_level.h"
#include "base/parse_number.h"
#include "raft/configuration.h"
#include "raft/quorum.h"
#include "replica/members/membership.h"

namespace kvorum::identity {

namespace {

Status require_one_cluster(std::span<const Standing> standings) {
  std::map<std::string, std::vector<raft::NodeId>> nodes_in;
  for (const Standing& standing : standings) nodes_in[standing.cluster].push_back(standing.node);
  if (nodes_in.size() <= 1) return ok();
  std::vector<std::string> groups;
  groups.reserve(nodes_in.size());
  for (const auto& [cluster, nodes] : nodes_in)
    groups.push_back(fmt::format("{} in {}", fmt::join(nodes, ", "), cluster));
  return fail(
      "ERR the nodes are in different clusters ({}), so a takeover is under way or was abandoned. "
      "If this lasts, leave only the nodes of the cluster that clients last wrote to running, and "
      "repeat the command on one of them",
      fmt::join(groups, "; "));
}

// Whether a majority of the voters has answered. With `last`, those with a newer log do not count.
bool has_majority(std::span<const Standing> standings, const raft::Configuration& configuration,
                  std::optional<raft::EntryId> last = std::nullopt) {
  const auto vote = [&](raft::NodeId id) {
    const auto voter = std::ranges::find(standings, id, &Standing::node);
    const bool grants = voter != standings.end() && (!last || voter->last <= *last);
    return grants ? raft::Vote::kGranted : raft::Vote::kDenied;
  };
  return raft::count_votes(configuration, vote) == raft::VoteOutcome::kWon;
}

// A candidate goes by its own configuration. If only a replica has the newest one, a majority of
// the voters may be running and yet elect nobody.
bool may_elect_a_leader(std::span<const Standing> standings, const raft::Configuration& newest) {
  // The survey may not have asked such a voter, and the operator is not told to stop it.
  const auto is_removed = [&newest](raft::NodeId id) { return !raft::is_member(newest, id); };
  return std::ranges::any_of(standings, [&](const Standing& candidate) {
    if (candidate.candidacy == Candidacy::kUnknown) return true;
    if (candidate.candidacy == Candidacy::kNo) return false;
    const raft::Configuration& own = candidate.configuration;
    return has_majority(standings, own, candidate.last) ||
           std::ranges::any_of(own.voters, is_removed) ||
           std::ranges::any_of(own.outgoing, is_removed);
  });
}

std::vector<raft::Member> given_up_after(const raft::Configuration& before,
                                         const TakeoverPlan& plan) {
  constexpr size_t kGivenUpMax = 64;
  std::vector<raft::Member> given_up = before.given_up;
  for (const raft::Member& member : before.members) {
    if (raft::contains(plan.kept, member.id) || member.peer_address.empty()) continue;
    given_up.push_back({member.id, member.peer_address, ""});
  }
  if (given_up.size() > kGivenUpMax) given_up.erase(given_up.begin(), given_up.end() - kGivenUpMax);
  return given_up;
}

std::vector<raft::NodeId> ids_in(const std::string& text) {
  std::vector<raft::NodeId> ids;
  std::istringstream words(text);
  for (uint64_t id = 0; words >> id;) ids.emplace_back(id);
  return ids;
}

}  // namespace

std::string Standing::encode() const {
  std::string bytes;
  ByteWriter out(bytes);
  for (const uint64_t number :
       {node.value(), last.term.value(), last.index.value(), last_stamp, applied.value(),
        applied_id.revision, uint64_t{applied_id.change}}) {
    out.varint(number);
  }
  out.u8(hears_leader ? 1 : 0);
  out.u8(has_wrong_state ? 1 : 0);
  out.string(cluster);
  out.string(raft::encode(configuration));
  out.u8(restarts ? 1 : 0);
  out.varint(previewed.size());
  for (const auto& [member, end] : previewed) {
    for (const uint64_t number : {member.value(), end.term.value(), end.index.value()})
      out.varint(number);
  }
  out.u8(static_cast<uint8_t>(candidacy));
  return bytes;
}

// Later versions may append fields.
std::optional<Standing> Standing::decode(std::string_view bytes) {
  ByteReader in(bytes);
  Standing standing;
  standing.node = raft::NodeId(in.varint());
  standing.last.term = raft::Term(in.varint());
  standing.last.index = raft::Index(in.varint());
  standing.last_stamp = in.varint();
  standing.applied = raft::Index(in.varint());
  standing.applied_id.revision = in.varint();
  standing.applied_id.change = static_cast<uint32_t>(in.varint());
  standing.hears_leader = in.u8() != 0;
  standing.has_wrong_state = in.u8() != 0;
  standing.cluster = in.string();
  if (!raft::decode(in.string(), standing.configuration) || !in.ok()) return std::nullopt;
  standing.restarts = !in.done() && in.u8() != 0;
  for (uint64_t count = in.done() ? 0 : in.varint(); count > 0 && in.ok(); --count) {
    const raft::NodeId member(in.varint());
    standing.previewed[member] = {raft::Term(in.varint()), raft::Index(in.varint())};
  }
  if (!in.done()) standing.candidacy = static_cast<Candidacy>(in.u8());
  return in.ok() ? std::optional(standing) : std::nullopt;
}

std::string TakeoverPlan::id() const {
  return fmt::format("{:08x}", crc32c(fmt::format("{} {} {} {} {} {}", cluster, leader, site,
                                                  last.term, last.index, fmt::join(kept, " "))));
}

std::string TakeoverPlan::text() const {
  return with_checksum(
      fmt::format("cluster {}\nleader {}\nsite ={}\nkept {}\nterm {}\nindex {}\ndecided {}\n"
                  "former_begins_at {}\nunfit {}\n",
                  cluster, leader, site, fmt::join(kept, " "), last.term, last.index, decided_at,
                  former_begins_at, fmt::join(unfit, " ")));
}

std::optional<TakeoverPlan> TakeoverPlan::parse(std::string_view text) {
  const std::optional<std::string_view> lines = without_checksum(text);
  if (!lines) return std::nullopt;
  NamedValues values = named_values(*lines);
  const std::optional<uint64_t> leader = parse_number<uint64_t>(values["leader"]);
  if (!leader || !values["site"].starts_with('=')) return std::nullopt;
  TakeoverPlan plan{values["cluster"], raft::NodeId(*leader), values["site"].substr(1), {}};
  plan.kept = ids_in(values["kept"]);
  plan.unfit = ids_in(values["unfit"]);
  if (!raft::contains(plan.kept, plan.leader)) return std::nullopt;
  const auto number = [&values](const char* name) {
    return parse_number<uint64_t>(values[name]).value_or(0);
  };
  plan.last = {raft::Term(number("term")), raft::Index(number("index"))};
  plan.decided_at = number("decided");
  plan.former_begins_at = raft::Index(number("former_begins_at"));
  return plan;
}

const Standing* most_advanced(std::span<const Standing> standings, std::string_view site) {
  const Standing* best = nullptr;
  const auto rank = [site](const Standing& standing) {
    const raft::Member* self = raft::find_member(standing.configuration.members, standing.node);
    return std::tuple(standing.last, self->site == site, standing.node);
  };
  for (const Standing& standing : standings) {
    const bool usable = !standing.has_wrong_state && standing.applied != raft::Index() &&
                        raft::is_member(standing.configuration, standing.node);
    if (usable && (best == nullptr || rank(standing) > rank(*best))) best = &standing;
  }
  return best;
}

bool is_stalled(std::span<const Standing> standings, const TakeoverRecord& takeover) {
  const auto founder = std::ranges::find(standings, takeover.founder, &Standing::node);
  if (founder == standings.end() || !founder->has_wrong_state) return false;
  return founder->applied <= takeover.begins_at &&
         std::ranges::all_of(standings, [&](const Standing& standing) {
           return standing.node == takeover.founder || standing.last.index < takeover.begins_at;
         });
}

Result<TakeoverPlan> plan_takeover(std::span<const Standing> standings, const std::string& site) {
  for (const Standing& standing : standings) {
    if (!standing.hears_leader) continue;
    return fail(
        "ERR the cluster has a leader, which node {} hears from. RAFT MOVE moves the voters "
        "without a loss",
        standing.node);
  }
  if (Status one = require_one_cluster(standings); !one) return tl::unexpected(one.error());
  const Standing* best = most_advanced(standings, site);
  if (best == nullptr && std::ranges::any_of(standings, &Standing::has_wrong_state)) {
    return fail("{}: restore a backup, or save what can be read with kvorum force-new-cluster",
                kNoIntactMember);
  }
  if (best == nullptr) return fail("ERR no member that answers has data: restore a backup");
  const raft::Configuration& configuration = best->configuration;
  TakeoverPlan plan{best->cluster, best->node, site, {}, best->last};
  for (const Standing& standing : standings) {
    if (!raft::is_member(configuration, standing.node)) continue;
    plan.kept.push_back(standing.node);
    if (standing.has_wrong_state && !standing.restarts) plan.unfit.push_back(standing.node);
  }
  std::ranges::sort(plan.kept);
  if (keeps_majority(standings, plan) && may_elect_a_leader(standings, configuration)) {
    return fail(
        "ERR a majority of the voters is running, so nothing is lost: wait for their election, or "
        "repair the network between them. If they elect nobody because a voter is damaged or its "
        "disk hangs, stop that voter and repeat the command");
  }
  return plan;
}

bool keeps_majority(std::span<const Standing> standings, const TakeoverPlan& plan) {
  return has_majority(standings, most_advanced(standings, plan.site)->configuration);
}

std::vector<raft::NodeId> awaited_members(std::span<const Standing> standings,
                                          const TakeoverPlan& plan) {
  const raft::Configuration& configuration = most_advanced(standings, plan.site)->configuration;
  std::set<std::string_view> lost_sites;
  for (const raft::Member& member : configuration.members) {
    if (!member.replica && member.site != plan.site) lost_sites.insert(member.site);
  }
  std::set<raft::NodeId> awaited;
  for (const raft::Member& member : configuration.members) {
    if (member.replica && !lost_sites.contains(member.site) &&
        !raft::contains(plan.kept, member.id)) {
      awaited.insert(member.id);
    }
  }
  for (const Standing& standing : standings) {
    for (const auto& [member, last] : standing.previewed) {
      if (last > plan.last) awaited.insert(member);
    }
  }
  return {awaited.begin(), awaited.end()};
}

raft::Configuration after_takeover(const raft::Configuration& before, const TakeoverPlan& plan) {
  raft::Configuration after;
  after.voters = {plan.leader};
  after.level = before.level.is_served() ? before.level : kFeatureLevelFloor;
  after.removed = before.removed;
  after.given_up = given_up_after(before, plan);
  for (const raft::Member& member : before.members) {
    if (raft::contains(plan.kept, member.id)) {
      after.members.push_back(member);
    } else if (!raft::contains(after.removed, member.id)) {
      after.removed.push_back(member.id);
    }
  }
  if (after.removed.size() > raft::kRemovedRemembered) {
    after.removed.erase(after.removed.begin(), after.removed.end() - raft::kRemovedRemembered);
  }
  if (raft::find_member(after.members, plan.leader) == nullptr)
    after.members.push_back({plan.leader, "", ""});
  const auto preferred = [&plan](const raft::Member& member) {
    return member.id == plan.leader || member.site == plan.site;
  };
  const auto candidates =
      std::stable_partition(after.members.begin(), after.members.end(), preferred) -
      after.members.begin();
  // A sole voter could serve beside a later takeover by the others.
  const size_t voters = std::max<size_t>(
      replica::voters_at_site(static_cast<size_t>(candidates), before.voters.size()), 3);
  for (raft::Member& member : after.members) {
    const bool leads = member.id == plan.leader;
    member.replica = !leads && after.voters.size() >= voters;
    if (!leads) (member.replica ? after.learners : after.voters).push_back(member.id);
  }
  return raft::normalised(std::move(after));
}

}  // namespace kvorum::identity
