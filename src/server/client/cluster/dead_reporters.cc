#include "server/client/cluster/dead_reporters.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>

namespace kvorum::server {

namespace {

constexpr std::chrono::milliseconds kRunSurveyPeriod{500};
constexpr uint32_t kMissedSurveysMax = 5;

}  // namespace

void DeadReporters::look(const std::vector<command::Reporter>& reporters) {
  const replica::NodeState& state = loop_.node.state;
  if (!state.leader.load()) {
    missed_surveys_.clear();
  } else if (loop_.now() >= next_survey_) {
    ask_who_runs(reporters);
  }
  const bool can_write =
      state.leader_id.load() != 0 && !state.refuses_writes() && !state.loading.active();
  if (!can_write || removals_in_flight_ > 0) return;
  for (const command::Reporter& reporter : reporters) {
    if (!is_dead(reporter)) continue;
    ++removals_in_flight_;
    writes_.send({"reporter", "REMOVE", reporter.encoded()},
                 [this, run = reporter.run](std::string_view) {
                   --removals_in_flight_;
                   missed_surveys_.erase(run);
                 });
  }
}

bool DeadReporters::is_dead(const command::Reporter& reporter) const {
  const NodeServices& node = loop_.node;
  if (reporter.run == node.identity.run) return false;
  if (reporter.node == node.identity.node || node.state.alone.load()) return true;
  const auto missed = missed_surveys_.find(reporter.run);
  return missed != missed_surveys_.end() && missed->second >= kMissedSurveysMax;
}

void DeadReporters::ask_who_runs(const std::vector<command::Reporter>& reporters) {
  next_survey_ = loop_.now() + kRunSurveyPeriod;
  std::map<uint64_t, uint32_t> current;
  for (const command::Reporter& reporter : reporters) {
    if (reporter.run != loop_.node.identity.run) {
      current[reporter.run] = missed_surveys_[reporter.run];
    }
  }
  missed_surveys_ = std::move(current);
  if (missed_surveys_.empty()) return;
  scatter_gather_.ask_others({query::kRun}, [this](const QueryWords& runs) {
    for (auto& [run, missed] : missed_surveys_) {
      missed = std::ranges::find(runs, std::to_string(run)) != runs.end() ? 0 : missed + 1;
    }
  });
}

}  // namespace kvorum::server
