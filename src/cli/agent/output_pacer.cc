#include "cli/agent/output_pacer.h"

#include <algorithm>
#include <utility>

#include "checks/subject.h"

namespace kvorum::cli::agent {

void OutputPacer::update(const std::string& key, const client::Record* record, Monotonic now) {
  auto before = shown_.extract(key);
  due_at_.erase(key);
  if (record == nullptr) return;
  for (const client::RecordCheck& check : record->checks) {
    const client::CheckState state = check.state();
    const bool is_result = !state.output.empty() && !state.awaits_verdict();
    const std::string_view output = state.output.substr(0, is_result ? limits.bytes_max : SIZE_MAX);
    Shown& shown = shown_[key][std::string(check.id)];
    if (before) shown = std::move(before.mapped()[std::string(check.id)]);
    const bool is_same_status = is_result && shown.is_result && shown.health == state.health;
    shown.output.resize(std::min<size_t>(shown.output.size(), limits.bytes_max));
    if (is_same_status && shown.output == output) continue;
    Monotonic period = limits.update_interval;
    if (state.health != client::Health::kPassing) {
      period = std::min(period, checks::kFailingOutputPeriod);
    }
    if (!is_same_status || !check.is_probe || now - shown.at >= period) {
      shown = {state.health, std::string(output), is_result, now};
    } else {
      Monotonic& due = due_at_.try_emplace(key, Monotonic::max()).first->second;
      due = std::min(due, shown.at + period);
    }
  }
}

Outputs OutputPacer::outputs_of(const std::string& key) const {
  Outputs outputs;
  if (const auto found = shown_.find(key); found != shown_.end()) {
    for (const auto& [id, shown] : found->second) outputs.emplace(id, shown.output);
  }
  return outputs;
}

std::vector<std::string> OutputPacer::due_keys(Monotonic now) const {
  std::vector<std::string> keys;
  for (const auto& [key, due] : due_at_) {
    if (due <= now) keys.push_back(key);
  }
  return keys;
}

}  // namespace kvorum::cli::agent
