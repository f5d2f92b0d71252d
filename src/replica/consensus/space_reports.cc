#include "replica/consensus/space_reports.h"

#include <algorithm>
#include <chrono>
#include <functional>

#include "raft/configuration.h"
#include "state/work_limits.h"

namespace kvorum::replica {
namespace {

using command::SpaceBudget;

constexpr NoteType<std::optional<uint64_t>, uint64_t, uint64_t> kRoomNote{"disk-room"};
// A note may be lost, so it is repeated, and stays valid for longer.
constexpr std::chrono::milliseconds kReportRoomEvery{1000};
constexpr std::chrono::milliseconds kRoomReportValidFor{5000};

uint64_t hard_limit_of(const SpaceBudget& budget) {
  return budget.limit + budget.spare;
}

SpaceBudget between_limits(uint64_t limit, uint64_t hard_limit) {
  return {.limit = limit, .spare = hard_limit - limit};
}

}  // namespace

std::optional<SpaceBudget> budget_of_majority(const RoomReports& reports,
                                              std::span<const raft::NodeId> voters) {
  std::vector<uint64_t> limits;
  std::vector<uint64_t> hard_limits;
  for (const auto& [node, report] : reports) {
    if (std::ranges::count(voters, node) == 0) continue;
    limits.push_back(report.limit);
    hard_limits.push_back(hard_limit_of(report));
  }
  const size_t last_of_majority = voters.size() / 2;
  if (limits.size() <= last_of_majority) return std::nullopt;
  std::ranges::sort(limits, std::greater());
  std::ranges::sort(hard_limits, std::greater());
  return between_limits(limits[last_of_majority], hard_limits[last_of_majority]);
}

bool differs_much(SpaceBudget one, SpaceBudget other, uint64_t used) {
  one.used = other.used = used;
  const auto is_far = [](uint64_t a, uint64_t b) {
    return std::max(a, b) - std::min(a, b) > std::max(a, b) / 8;
  };
  return is_far(one.room(), other.room()) || is_far(one.room_with_spare(), other.room_with_spare());
}

void SpaceReports::heard(raft::NodeId from, const Note& note) {
  const auto room = kRoomNote.read(note);
  if (!room) return;
  const auto [limit, spare, lacking] = *room;
  const auto capped = [](uint64_t bytes) { return std::min(bytes, command::kNoLimit); };
  const SpaceBudget budget{.limit = capped(limit.value_or(0)), .spare = capped(spare)};
  reports_[from] = {.budget = limit ? std::optional(budget) : std::nullopt,
                    .lacking = capped(lacking),
                    .valid_until_tick = ticks_.after(kRoomReportValidFor)};
}

void SpaceReports::leader_changed() {
  told_.reset();
  complete_by_tick_ = ticks_.after(2 * kReportRoomEvery);
}

std::optional<SpaceBudget> SpaceReports::own() const {
  const std::optional<OwnRoom> measured = state_.space.own();
  const std::optional<uint64_t> used = state_.space.used();
  if (!measured || !used) return std::nullopt;
  // The log writer may have found the disk low since it was measured.
  const uint64_t room = state_.refuses_writes() ? 0 : measured->room;
  return SpaceBudget{.limit = measured->used.value_or(*used) + room, .spare = measured->spare};
}

void SpaceReports::publish_lacking() {
  uint64_t least = 0;
  for (const auto& [node, report] : reports_) {
    if (report.lacking > 0 && (least == 0 || report.lacking < least)) least = report.lacking;
  }
  state_.disk_lacking_elsewhere.store(least);
}

void SpaceReports::tick() {
  std::erase_if(reports_,
                [this](const auto& each) { return each.second.valid_until_tick < ticks_.now(); });
  publish_lacking();
  const raft::NodeId leader = core_.leader();
  if (leader == raft::kNoNode || leader == self_ || !raft::is_voter(core_.configuration(), self_)) {
    return;
  }
  const std::optional<SpaceBudget> report = own();
  const uint64_t lacking = state_.space.own().value_or(OwnRoom()).lacking;
  if (!report && lacking == 0) return;
  const bool news =
      report && (!told_ || differs_much(*told_, *report, state_.space.used().value_or(0)));
  if (!news && ticks_.now() < repeat_tick_) return;
  told_ = report;
  repeat_tick_ = ticks_.after(kReportRoomEvery);
  peers_.tell(leader, kRoomNote(report ? std::optional(report->limit) : std::nullopt,
                                report ? report->spare : 0, lacking));
}

// During a change of voters, the budget follows the new ones. The logged budget stays right while
// reports are missing, so a new leader does not go by the first few.
std::optional<SpaceBudget> SpaceReports::due() {
  const std::optional<SpaceBudget> report = own();
  if (!report) return std::nullopt;
  RoomReports budgets{{self_, *report}};
  for (const auto& [node, other] : reports_) {
    if (other.budget) budgets.emplace(node, *other.budget);
  }
  const std::vector<raft::NodeId>& voters = core_.configuration().voters;
  const auto has_reported = [&](raft::NodeId voter) { return budgets.contains(voter); };
  if (ticks_.now() < complete_by_tick_ && !std::ranges::all_of(voters, has_reported)) {
    return std::nullopt;
  }
  const std::optional<SpaceBudget> wanted = budget_of_majority(budgets, voters);
  const std::optional<SpaceBudget> logged = told_ ? told_ : state_.space.budget();
  const bool enough =
      wanted && logged && !differs_much(*logged, *wanted, state_.space.used().value_or(0));
  return enough ? std::nullopt : wanted;
}

}  // namespace kvorum::replica
