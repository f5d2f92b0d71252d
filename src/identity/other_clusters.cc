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

bool says_given_up(std::string_view why) {
  return why.find(kGivenUp) != std::string_view::npos;
}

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
  rivals_.look();
  for (const auto& [cluster, address] : rivals_.standing()) {
    if (!address.empty()) probe(address, kProbeOften);
  }
  if (context_.lineage().ancestors.empty() || !context_.is_established()) return;
  if (const Claim own = context_.claim(); own.has_yielded()) {
    return give_up(fmt::format(
        "cluster {} {} for another takeover, by cluster {}, before it had accepted a client's "
        "write. To join that cluster, start this node with an empty data folder and --join",
        context_.cluster(), kGivenUp, own.writes.winner));
  }
  // A node that was called cannot answer the leader until it knows the leader's address.
  for (const raft::Member& member : context_.configuration().members) {
    if (!member.peer_address.empty() && raft::contains(facts.silent, member.id)) {
      probe(member.peer_address, kProbeOften);
    }
  }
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
  std::string use = "-";
  if (std::ranges::count(context_.options.listed, address) > 0) use = kListed;
  const raft::Configuration& configuration = context_.configuration();
  for (const auto* members : {&configuration.members, &configuration.given_up}) {
    const auto there = std::ranges::find(*members, address, &raft::Member::peer_address);
    if (there != members->end()) use = fmt::format("{}", there->id);
  }
  context_.ask(address, {"lineage", context_.claim().text(), use},
               [this, address](const Answer& answer) {
                 probes_[address].open = false;
                 std::optional<Claim> theirs = Claim::parse(answer.value_or(""));
                 if (!theirs) return;
                 theirs->address = address;
                 compare(*theirs, "-");
               });
}

Answer OtherClusters::answer(const Words& words) {
  const bool trusted = context_.trust == Trust::kYes;
  if (words[0] == "lineage") {
    if (const auto theirs = Claim::parse(words[1]); theirs && trusted) compare(*theirs, words[2]);
    return context_.claim().text();
  }
  // A member that was kept gets an invitation from the new cluster instead.
  if (trusted && words[1] == context_.cluster() && !promises_.may_be_kept()) give_up(words[2]);
  return "OK";
}

// A takeover may yet come to nothing, so it stops nobody before its cluster has committed an entry.
void OtherClusters::compare(const Claim& claim, std::string_view use) {
  if (claim.state == Claim::State::kForming) return;
  const Lineage& own = context_.lineage();
  const Lineage& other = claim.lineage;
  if (other.cluster == own.cluster) {
    // The caller that an empty node has followed may be the only member that the node can find.
    if (!raft::is_member(context_.configuration(), context_.self())) {
      context_.book.told(raft::kNoNode, claim.address);
    }
  } else if (other.descends_from(own.cluster)) {
    met_descendant(claim);
  } else if (!other.is_related_to(own)) {
    const raft::NodeId member(parse_number<uint64_t>(use).value_or(0));
    if (!other.ancestors.empty() && (member != raft::kNoNode || use == kListed)) {
      yield_address(other, member);
    }
  } else if (!own.descends_from(other.cluster)) {
    // Other members are not told: only the log could show that their cluster has accepted nothing.
    if (rivals_.has_lost_voters_to(other)) return stop_given_up(given_up_for(own.cluster, other));
    rivals_.met(claim);
  }
}

void OtherClusters::met_descendant(const Claim& claim) {
  const Lineage& other = claim.lineage;
  // Its founder is still a member here, so it was made from a copy of that member's folder.
  if (other.founder() != raft::kNoNode && context_.book.is_linked(other.founder())) {
    return rivals_.stand_beside(claim);
  }
  if (other.takeover && raft::contains(other.takeover->kept, context_.self())) {
    promises_.invited({other.cluster, *other.takeover, other.decided_at, true});
  } else if (other.decided_at != 0) {
    give_up(given_up_for(context_.cluster(), other));
  }
}

std::vector<std::string> OtherClusters::rivals() const {
  std::vector<std::string> clusters;
  for (const auto& [cluster, address] : rivals_.standing()) clusters.push_back(cluster);
  return clusters;
}

// The rival is asked again, because an operator may have stopped that one a moment ago.
void OtherClusters::yield(Ticket ticket, const TakeoverRequest& request) {
  const std::map<std::string, std::string> known = rivals_.standing();
  const auto rival = known.find(request.yield_to);
  if (rival == known.end()) {
    return context_.emit(Report{
        ticket, fail("ERR this node has not met that cluster: send the command to a node of the "
                     "cluster that is to stop, with an id from `rivals` in its RAFT STATUS")});
  }
  const auto asked = [this, ticket, request](const Answer& answer) {
    const std::optional<Claim> theirs = Claim::parse(answer.value_or(""));
    if (!theirs || theirs->lineage.cluster != request.yield_to || !theirs->serves() ||
        theirs->has_yielded()) {
      context_.yields_under_way -= request.confirmed ? 1 : 0;
      return context_.emit(Report{
          ticket, fail("TRYAGAIN that cluster does not serve at the moment, so this one goes on")});
    }
    context_.emit(Report{
        ticket,
        TakeoverReport{{"stops", context_.cluster()},
                       {"goes_on", request.yield_to},
                       {"warning", "The writes of this cluster remain only in its data folders"}}});
    if (request.confirmed) give_up(given_up_for(context_.cluster(), theirs->lineage));
  };
  if (rival->second.empty()) {
    return context_.emit(Report{
        ticket, fail("ERR this node has no address of that cluster: add one to its raft.join")});
  }
  context_.yields_under_way += request.confirmed ? 1 : 0;
  context_.ask(rival->second, {"lineage", context_.claim().text(), "-"}, asked);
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
  says_given_up(why) ? give_up(why) : context_.leave(why);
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
  stop_given_up(why);
}

void OtherClusters::stop_given_up(const std::string& why) {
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
