#include "identity/other_clusters.h"

#include <algorithm>
#include <set>

#include "base/logger.h"
#include "base/parse_number.h"
#include "identity/cluster_id.h"
#include "identity/first_start.h"
#include "raft/configuration.h"

namespace kvorum::identity {

namespace {

// Part of the peer protocol: it tells a node that its whole cluster has to stop.
constexpr std::string_view kGivenUp = "lost its quorum and was given up";
constexpr std::string_view kServingClaim = "serving ";
constexpr std::string_view kEstablishedClaim = "established ";
constexpr std::string_view kFormingClaim = "forming ";
constexpr std::string_view kListed = "listed";

// Within this time, a member dials again, and a leader probes again.
constexpr std::chrono::seconds kListensFor{2};
constexpr std::chrono::milliseconds kProbeOften{750};
constexpr std::chrono::seconds kProbeRarely{10};

std::string given_up_for(const std::string& loser, const Lineage& winner) {
  return fmt::format(
      "cluster {} {} for {} {}. Keep this node's data folder, which may have writes that the other "
      "cluster lacks. To join that cluster, start this node with an empty data folder and --join",
      loser, kGivenUp, winner.descends_from(loser) ? "cluster" : "another takeover, by cluster",
      winner.cluster);
}

}  // namespace

// A single node starts without delay. Only members need a secret or certificates.
bool OtherClusters::listens_for_members() const {
  return context_.stored.is_new && !context_.stored.identity->joined &&
         context_.options.has_credentials && context_.running_for() < kListensFor;
}

void OtherClusters::look() {
  const Facts& facts = context_.facts();
  std::erase_if(probes_, [&facts](const auto& each) {
    return !each.second.open && facts.now - each.second.began >= kProbeRarely;
  });
  if (context_.lineage().ancestors.empty() || !context_.is_established()) return;
  std::set<std::string> in_use;
  for (const raft::Member& link : context_.book.links()) {
    if (context_.book.is_linked(link.id)) in_use.insert(link.peer_address);
  }
  const bool follows = facts.standing.hears_leader && facts.leader != context_.self();
  for (const raft::Member& member : context_.configuration().given_up) {
    if (!in_use.insert(member.peer_address).second) continue;
    probe(member.peer_address, follows ? kProbeRarely : kProbeOften);
  }
  for (const std::string& address : context_.options.listed) {
    if (!in_use.contains(address)) probe(address, kProbeRarely);
  }
}

void OtherClusters::probe(const std::string& address, Monotonic period) {
  const auto last = probes_.find(address);
  if (last != probes_.end() && context_.facts().now - last->second.began < period) return;
  compare_at(address);
}

void OtherClusters::compare_at(const std::string& address) {
  Probe& probe = probes_[address];
  if (probe.open) return;
  probe = {true, context_.facts().now};
  const std::vector<raft::Member>& given_up = context_.configuration().given_up;
  const auto there = std::ranges::find(given_up, address, &raft::Member::peer_address);
  std::string use = "-";
  if (std::ranges::count(context_.options.listed, address) > 0) use = kListed;
  if (there != given_up.end()) use = fmt::format("{}", there->id);
  context_.ask(address, {"lineage", claim(), use}, [this, address](const Answer& theirs) {
    probes_[address].open = false;
    if (theirs) compare(*theirs, "-");
  });
}

std::string OtherClusters::claim() const {
  std::string_view state =
      context_.facts().standing.hears_leader ? kServingClaim : kEstablishedClaim;
  if (!context_.is_established()) state = kFormingClaim;
  return fmt::format("{}{}", state, context_.lineage().text());
}

Answer OtherClusters::answer(const Words& words) {
  const bool trusted = context_.trust == Trust::kYes;
  if (words[0] == "lineage") {
    if (trusted) compare(words[1], words[2]);
    return claim();
  }
  // A member that was kept gets an invitation from the new cluster instead.
  if (trusted && words[1] == context_.cluster() && !promises_.may_be_kept()) give_up(words[2]);
  return "OK";
}

// A takeover may yet come to nothing, so it stops nobody before its cluster has committed an entry.
void OtherClusters::compare(std::string_view claim, std::string_view use) {
  const bool serves = claim.starts_with(kServingClaim);
  if (!serves && !claim.starts_with(kEstablishedClaim)) return;
  const auto other = Lineage::parse(std::string(claim.substr(claim.find(' ') + 1)));
  if (!other || other->cluster == context_.cluster()) return;
  const Lineage& own = context_.lineage();
  if (other->descends_from(own.cluster) && other->takeover &&
      raft::contains(other->takeover->kept, context_.self())) {
    promises_.invited({other->cluster, *other->takeover, other->decided_at, true});
  } else if (other->displaces(own)) {
    // Without a time, this cluster may be the later one, and the other one only a remnant.
    const bool is_earlier = own.decided_at != 0 || other->descends_from(own.cluster);
    if (is_earlier || serves) give_up(given_up_for(own.cluster, *other));
  } else if (!other->ancestors.empty() && !other->is_related_to(own)) {
    const raft::NodeId member(parse_number<uint64_t>(use).value_or(0));
    if (member != raft::kNoNode || use == kListed) yield_address(*other, member);
  }
}

std::optional<Rejection> OtherClusters::dialled_by(const Dialler& dialler) {
  const Lineage& own = context_.lineage();
  const std::optional<TakeoverRecord>& takeover = own.takeover;
  const bool established = context_.is_established();
  if (own.descends_from(dialler.cluster)) {
    if (takeover && raft::contains(takeover->kept, dialler.from)) {
      return {{true, Invitation{own.cluster, *takeover, own.decided_at, established}.text()}};
    }
    if (!established) return {{false, "this node is in a takeover that is not complete"}};
    return {{true, given_up_for(dialler.cluster, own)}};
  }
  // Without the time of its takeover, this cluster displaces no other one in compare().
  if (own.decided_at == 0 && established && takeover && dialler.to == context_.self() &&
      raft::contains(takeover->given_up, dialler.from)) {
    return {{true, given_up_for(dialler.cluster, own)}};
  }
  // A dialler that shares a member with this cluster is taking over from it. A node that is still
  // joining cannot tell, and leaves it to the members.
  const auto knows = [&configuration = context_.configuration()](raft::NodeId node) {
    return raft::is_member(configuration, node) || raft::contains(configuration.removed, node);
  };
  if (knows(context_.self()) && !knows(dialler.from) && !knows(dialler.to) &&
      context_.trust != Trust::kNo) {
    yield_address({dialler.cluster}, dialler.to);
  }
  return std::nullopt;
}

void OtherClusters::turned_away(const std::string& why) {
  if (const auto invitation = Invitation::parse(why)) return promises_.invited(*invitation);
  why.find(kGivenUp) == std::string::npos ? context_.leave(why) : give_up(why);
}

// The other members may be a majority that the new cluster does not reach.
void OtherClusters::give_up(const std::string& why) {
  if (!context_.runs()) return;
  for (const raft::Member& link : context_.book.links()) {
    if (link.id == context_.self() || !context_.book.is_linked(link.id)) continue;
    context_.ask(link.peer_address, {"given-up", context_.cluster(), why}, [](const Answer&) {});
  }
  if (context_.facts().standing.last.index == raft::Index() && !promises_.may_be_kept() &&
      may_forget_join(context_.stored, context_.options.listed.size())) {
    log_warning("cluster {} was given up before this node had joined it", context_.cluster());
    return context_.restart(std::nullopt);
  }
  context_.stop_for_good(
      fmt::format("{}. This node stops, and does not start again while {}/stopped exists", why,
                  context_.options.folder));
}

// Nodes whose lists lack the members with data found a second cluster when they lose their disks.
void OtherClusters::yield_address(const Lineage& other, raft::NodeId member) {
  std::optional<uint64_t> age_ms;
  if (context_.stored.is_new) age_ms = context_.running_for() / std::chrono::milliseconds(1);
  const std::string& first = other.ancestors.empty() ? other.cluster : other.ancestors.front();
  if (!is_fresh_and_younger(context_.cluster(), first, context_.facts().wall_ms, age_ms)) return;
  const std::string removal =
      member == raft::kNoNode ? "" : fmt::format(" and members (RAFT REMOVE {})", member);
  context_.stop_for_good(fmt::format(
      "this node is in cluster {0}, which has just been founded, but the older cluster {1} expects "
      "a member at this address. This node stops, so that clients do not meet two clusters. To "
      "make it that member again, move {3} aside and start it with --join <peer addresses of all "
      "members>; leave the data folders of the other members as they are. {3} keeps what was "
      "written here since the founding. To run it as a cluster of its own instead, give it another "
      "peer address or take this one out of the older cluster's raft.join{2}, then delete "
      "{3}/stopped",
      context_.cluster(), other.cluster, removal, context_.options.folder));
}

}  // namespace kvorum::identity
