#include "replica/members/membership.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <set>

#include "base/parse_number.h"
#include "base/split.h"
#include "raft/configuration.h"

namespace kvorum::replica {

namespace {

// A learner that lacks at most this many entries is ready: it receives the rest while it is
// promoted.
constexpr uint64_t kReadyLagMax = 1000;
// So is one that lacks only such recent ones. On the way to another site there are always many.
constexpr uint64_t kReadyLagMsMax = 500;

// A member that has only moved gets this much time to turn up before its successor replaces it.
constexpr uint32_t kSilentTicksUntilReplaced = 100;

constexpr std::array kFacts{
    "match_index",    "lag",         "last_contact_ticks", "supports_level",
    "equal_at_index", "why_learner", "disk_used_bytes",    "disk_free_bytes",
    "lag_ms",         "symptoms"};

const raft::PeerStatus* find_progress(const raft::CoreStatus& leader, raft::NodeId id) {
  auto progress = std::ranges::find(leader.progress, id, &raft::PeerStatus::id);
  return progress == leader.progress.end() ? nullptr : &*progress;
}

// The other members with the peer address of `member`.
std::vector<raft::NodeId> at_address_of(const raft::Configuration& configuration,
                                        raft::NodeId member) {
  const std::string& address = raft::find_member(configuration.members, member)->peer_address;
  std::vector<raft::NodeId> others;
  for (const raft::Member& other : configuration.members) {
    if (other.id == member || address.empty() || other.peer_address != address) continue;
    others.push_back(other.id);
  }
  return others;
}

std::string why_learner(const raft::CoreStatus& leader, raft::NodeId id) {
  const raft::Configuration& configuration = leader.configuration;
  if (!raft::contains(configuration.learners, id)) return {};
  if (std::string why = not_ready(leader, id); !why.empty()) return why;
  if (raft::is_replica(configuration, id)) return "it is a read replica";
  if (const auto predecessors = at_address_of(configuration, id); !predecessors.empty()) {
    return fmt::format("it replaces node {} once that has been silent for a while",
                       predecessors.front());
  }
  if (raft::contains(due_for_promotion(leader), id)) return "it is about to become a voter";
  for (const raft::NodeId voter : configuration.voters) {
    if (!is_gone(leader, voter)) continue;
    return fmt::format(
        "voter {0} does not answer: if it is gone for good, RAFT REMOVE {0} gives its vote to a "
        "learner",
        voter);
  }
  const size_t voters = configuration.voters.size();
  return fmt::format(
      "{} voters are no more available than {}: it becomes one together with the next learner that "
      "is ready, or now with RAFT PROMOTE {}",
      voters + 1, voters, id);
}

}  // namespace

std::string not_ready(const raft::CoreStatus& leader, raft::NodeId learner) {
  const raft::PeerStatus* progress = find_progress(leader, learner);
  if (progress == nullptr || !progress->recently_active) {
    return fmt::format("node {} does not answer", learner);
  }
  const uint64_t lag = leader.last.index.value() - progress->match.value();
  const bool follows = progress->match.next() >= leader.first &&
                       lag_ms(*progress, leader.last_stamp) <= kReadyLagMsMax;
  // Without a match it may lack all data, however few entries have written them.
  const bool may_be_empty = progress->match == raft::Index() || progress->snapshot_pending;
  if (may_be_empty || (lag > kReadyLagMax && !follows)) {
    return fmt::format("node {} is {} entries behind", learner, lag);
  }
  if (!progress->answers_in_time) {
    return fmt::format("node {} answers too late for a voter: see raft.election_timeout_ms",
                       learner);
  }
  return {};
}

bool is_gone(const raft::CoreStatus& leader, raft::NodeId id) {
  const raft::PeerStatus* progress = find_progress(leader, id);
  return progress != nullptr && !progress->recently_active &&
         progress->ticks_since_contact >= kSilentTicksUntilReplaced;
}

std::vector<raft::NodeId> ready_learners(const raft::CoreStatus& leader) {
  std::vector<raft::NodeId> ready = leader.configuration.learners;
  std::erase_if(ready, [&](raft::NodeId id) {
    return raft::is_replica(leader.configuration, id) || !not_ready(leader, id).empty() ||
           !at_address_of(leader.configuration, id).empty();
  });
  return ready;
}

std::vector<raft::NodeId> due_for_promotion(const raft::CoreStatus& leader) {
  std::vector<raft::NodeId> due = ready_learners(leader);
  const size_t together = leader.configuration.voters.size() % 2 == 0 ? 1 : 2;
  due.resize(due.size() < together ? 0 : together);
  return due;
}

raft::Configuration promoted(raft::Configuration configuration,
                             std::span<const raft::NodeId> learners) {
  for (raft::NodeId learner : learners) {
    std::erase(configuration.learners, learner);
    configuration.voters.push_back(learner);
    std::ranges::find(configuration.members, learner, &raft::Member::id)->replica = false;
  }
  return configuration;
}

raft::Configuration demoted(raft::Configuration configuration, raft::NodeId member) {
  if (std::erase(configuration.voters, member) != 0) configuration.learners.push_back(member);
  std::ranges::find(configuration.members, member, &raft::Member::id)->replica = true;
  return raft::normalised(std::move(configuration));
}

size_t voters_at_site(size_t members, size_t voters) {
  const size_t count = std::min(members, std::max<size_t>(voters, 3));
  return count > 2 && count % 2 == 0 ? count - 1 : count;
}

Result<raft::Configuration> with_voters_at(const raft::CoreStatus& leader, std::string_view site) {
  raft::Configuration target = leader.configuration;
  size_t voters = 0;
  std::set<std::string_view> machines;  // a successor shares one with its predecessor
  std::vector<raft::NodeId> ready;
  std::vector<std::string> reasons;
  for (const raft::Member& member : leader.configuration.members) {
    if (member.site != site) {
      target = demoted(std::move(target), member.id);
      continue;
    }
    machines.insert(member.peer_address);
    if (raft::contains(target.voters, member.id)) {
      ++voters;
    } else if (std::string why = not_ready(leader, member.id); !why.empty()) {
      reasons.push_back(std::move(why));
    } else if (!at_address_of(leader.configuration, member.id).empty()) {
      reasons.push_back(fmt::format("node {} has yet to replace its predecessor", member.id));
    } else {
      ready.push_back(member.id);
    }
  }
  const size_t wanted = voters_at_site(machines.size(), leader.configuration.voters.size());
  const size_t missing = wanted - std::min(wanted, voters);
  if (ready.size() < missing) {
    return fail("the site needs {} voters, but {}. Wait, or remove members that are gone", wanted,
                fmt::join(reasons, ", and "));
  }
  return raft::normalised(promoted(std::move(target), std::span(ready).first(missing)));
}

raft::Configuration without(raft::Configuration configuration, raft::NodeId member) {
  std::erase(configuration.voters, member);
  std::erase(configuration.learners, member);
  std::erase_if(configuration.members, [&](const raft::Member& each) { return each.id == member; });
  return configuration;
}

std::optional<raft::Configuration> after_succession(const raft::CoreStatus& leader) {
  const raft::Configuration& current = leader.configuration;
  const auto gone = [&](raft::NodeId id) { return is_gone(leader, id); };
  for (const raft::NodeId learner : current.learners) {
    const std::vector<raft::NodeId> predecessors = at_address_of(current, learner);
    if (predecessors.empty() || !not_ready(leader, learner).empty() ||
        !std::ranges::all_of(predecessors, gone)) {
      continue;
    }
    raft::Configuration target = current;
    for (const raft::NodeId predecessor : predecessors) target = without(target, predecessor);
    if (target.voters != current.voters) return promoted(std::move(target), std::array{learner});
    const auto was_replica = [&](raft::NodeId id) { return raft::is_replica(current, id); };
    return std::ranges::any_of(predecessors, was_replica) ? demoted(target, learner) : target;
  }
  return std::nullopt;
}

std::vector<raft::NodeId> missing_for_majority(const raft::CoreStatus& leader,
                                               const raft::Configuration& target, uint64_t ticks) {
  std::vector<raft::NodeId> missing = target.voters;
  std::erase_if(missing, [&](raft::NodeId id) {
    const raft::PeerStatus* progress = find_progress(leader, id);
    return id == leader.id || (progress != nullptr && progress->recently_active &&
                               progress->ticks_since_contact < ticks);
  });
  if (2 * missing.size() < target.voters.size()) missing.clear();
  return missing;
}

const std::vector<raft::NodeId>& committed_voters(const raft::CoreStatus& status) {
  const raft::Configuration& committed = status.committed_configuration;
  return raft::is_joint(committed) ? committed.outgoing : committed.voters;
}

std::string_view kind_of(const raft::CoreStatus& status, const raft::Member& member) {
  if (raft::contains(committed_voters(status), member.id)) return "voter";
  return member.replica ? "replica" : "learner";
}

uint64_t lag_ms(const raft::PeerStatus& progress, UnixMillis now) {
  return progress.lacks_since == 0 ? 0 : now - std::min(now, progress.lacks_since);
}

std::vector<raft::Member> members_to_show(const raft::CoreStatus& status) {
  std::vector<raft::Member> members = status.configuration.members;
  for (const raft::Member& member : status.committed_configuration.members) {
    if (raft::find_member(members, member.id) == nullptr) members.push_back(member);
  }
  std::ranges::sort(members);
  return members;
}

std::string report_on_members(const raft::CoreStatus& leader, const FeatureLevels& levels,
                              const StateCheck& check, const MemberVitals& vitals, UnixMillis now) {
  std::string report;
  for (const raft::Member& member : leader.configuration.members) {
    const raft::PeerStatus* progress = find_progress(leader, member.id);
    const raft::Index match = member.id == leader.id ? leader.persisted
                              : progress != nullptr  ? progress->match
                                                     : raft::Index();
    const auto told = vitals.find(member.id);
    const bool is_known = told != vitals.end();
    const std::array<std::string, kFacts.size()> values{
        fmt::format("{}", match),
        std::to_string(leader.last.index.value() - match.value()),
        std::to_string(progress != nullptr ? progress->ticks_since_contact : 0),
        fmt::to_string(levels.supported_by(member.id, leader.configuration)),
        fmt::format("{}", check.equal_at(member.id)),
        why_learner(leader, member.id),
        is_known ? std::to_string(told->second.disk_used_bytes) : "unknown",
        is_known ? std::to_string(told->second.disk_free_bytes) : "unknown",
        std::to_string(progress != nullptr ? lag_ms(*progress, now) : 0),
        is_known ? told->second.symptoms.names() : ""};
    report += fmt::format("{}", member.id);
    for (size_t i = 0; i < kFacts.size(); ++i)
      report += fmt::format("\t{}\t{}", kFacts[i], values[i]);
    report += '\n';
  }
  return report;
}

MemberFacts facts_about(raft::NodeId member, std::string_view report) {
  MemberFacts facts;
  for (std::string_view line : split(report, '\n')) {
    const std::vector<std::string_view> words = split(line, '\t', EmptyParts::kKeep);
    if (parse_number<uint64_t>(words[0]) != member.value()) continue;
    for (size_t i = 1; i + 1 < words.size(); i += 2) facts.emplace_back(words[i], words[i + 1]);
    return facts;
  }
  for (const char* name : kFacts) facts.emplace_back(name, "unknown");
  return facts;
}

}  // namespace kvorum::replica
