#include "server/health/examination.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "base/parse_number.h"
#include "replica/archive_feed.h"
#include "replica/raft_stage.h"
#include "server/peer_services.h"

namespace kvorum::server {

namespace {

constexpr uint64_t kSilenceMsMin = 1000;
// Many entries are always on their way to a distant member, so only their age counts.
constexpr uint64_t kBehindMs = 5000;
constexpr UnixMillis kArchiveBehindMs = 60'000;
constexpr UnixMillis kArchiveDamageShownMs = 86'400'000;

// For so long, a node may be out of touch with the leader.
uint64_t silence_ms_max(const Config& config) {
  return std::max(kSilenceMsMin, 2 * config.raft.election_timeout_ms);
}

std::string fact(const ExaminedMember& member, std::string_view name) {
  const auto found =
      std::ranges::find_if(member.facts, [&](const auto& each) { return each.first == name; });
  return found == member.facts.end() ? "" : found->second;
}

MemberState state_of(const ExaminedMember& member, const Config& config) {
  const auto number = [&](std::string_view name) {
    return parse_number<uint64_t>(fact(member, name));
  };
  const std::optional<uint64_t> ticks = number("last_contact_ticks");
  if (!ticks) return member.is_reached ? MemberState::kUnknown : MemberState::kNotAnswering;
  if (*ticks * config.raft.tick_ms > silence_ms_max(config)) return MemberState::kNotAnswering;
  // A new leader has heard from nobody yet.
  const bool may_be_empty = number("match_index") == 0 && !member.leads;
  if (may_be_empty && !member.is_reached) return MemberState::kNotAnswering;
  if (may_be_empty && member.kind == "voter") return MemberState::kUnknown;
  const bool is_behind = may_be_empty || number("lag_ms") > kBehindMs;
  return is_behind ? MemberState::kBehind : MemberState::kUpToDate;
}

void examine_archives(const NodeServices& node, Findings& findings) {
  const UnixMillis now = node.state.cluster_time.at(node.clock.monotonic());
  const auto archives = node.archive_feed->archives();
  for (const auto& [name, progress] : *archives) {
    if (progress.time + kArchiveBehindMs < now) findings.archives_behind.push_back(name);
    if (progress.damage_found + kArchiveDamageShownMs > now)
      findings.archives_damaged.push_back(name);
  }
}

Examination examine(const NodeServices& node, const raft::CoreStatus& status,
                    std::string_view report) {
  const std::shared_ptr<const Config> config = node.settings.snapshot();
  Findings findings{.is_listed = false,
                    .expects_others = !config->raft.join.empty(),
                    .is_budget_used_up = node.state.space.is_used_up()};
  if (report.empty()) {
    // A learner starts no election, so its core may remember a leader that is long gone.
    const bool is_led =
        status.leader != raft::kNoNode && is_current(node.state, *config, node.clock.monotonic());
    findings.leader = is_led ? Findings::Leader::kSilent : Findings::Leader::kNone;
  }
  Examination result;
  for (const raft::Member& member : replica::members_to_show(status)) {
    const bool is_own = member.id == status.id;
    findings.is_listed |= is_own;
    ExaminedMember examined{.member = member,
                            .kind = replica::kind_of(status, member),
                            .leads = member.id == status.leader,
                            .is_reached = is_own || node.peers.reaches(member.id),
                            .facts = replica::facts_about(member.id, report)};
    examined.state = state_of(examined, *config);
    const std::string symptoms =
        is_own ? replica::Symptoms{node.state.symptoms.load()}.names() : fact(examined, "symptoms");
    std::erase_if(examined.facts, [](const auto& each) { return each.first == "symptoms"; });
    findings.members.push_back(
        {member.id, member.client_address.empty() ? member.peer_address : member.client_address,
         examined.kind == "voter", member.replica, examined.state, symptoms});
    result.members.push_back(std::move(examined));
  }
  if (node.archive_feed != nullptr) examine_archives(node, findings);
  result.problems = problems_in(findings);
  return result;
}

}  // namespace

void examine_cluster(NodeServices& node, std::function<void(Examination)> done) {
  auto told = [&node, done = std::move(done)](bool ok, const std::string& text) {
    node.raft.post(replica::RaftStage::Inspect{
        [&node, done, report = ok ? text : ""](const raft::CoreStatus& status) {
          done(examine(node, status, report));
        }});
  };
  node.raft.post(replica::RaftStage::Change{replica::DescribeMembers{}, std::move(told)});
}

bool is_current(const replica::NodeState& state, const Config& config, Monotonic now) {
  const Monotonic confirmed(std::max(state.up_to_date_ns.load(), state.occupied_ns.load()));
  return now.count() < state.lease_until_ns.load() ||
         (confirmed.count() != 0 &&
          now - confirmed < std::chrono::milliseconds(silence_ms_max(config)));
}

}  // namespace kvorum::server
