#include "replica/members/feature_levels.h"

#include <algorithm>
#include <utility>

#include "base/feature_level.h"
#include "base/logger.h"
#include "raft/configuration.h"
#include "raft/quorum.h"

namespace kvorum::replica {

namespace {

constexpr NoteType<uint64_t, uint32_t> kAskLevelNote{"level?"};
constexpr NoteType<uint64_t, uint32_t> kLevelNote{"level"};

}  // namespace

Status check_feature_level(FeatureLevel level, const std::string& whose) {
  if (level.is_supported()) return ok();
  return fail(
      "{} is at feature level {}, and this version of kvorum supports only {}: start the version "
      "that ran before, or a newer one",
      whose, level, kFeatureLevelMax);
}

std::string too_old_to_join(raft::NodeId node, FeatureLevel supported, FeatureLevel level) {
  if (supported >= level) return {};
  return fmt::format(
      "ERR the cluster is at feature level {}, and node {} runs a version of kvorum that supports "
      "only {}: upgrade it before it joins",
      level, node, supported);
}

std::string level_refusal(const command::CommandSpec& spec, command::Args args,
                          const NodeState& state) {
  const FeatureLevel needed = command::level_of(spec, args);
  if (needed <= kFeatureLevelFloor) return {};
  // This comes first, because the level is published earlier.
  const bool known = state.applied_index.load() > 0 && !state.joining();
  const FeatureLevel level = state.feature_level.load(std::memory_order_relaxed);
  if (level.allows(needed)) return {};
  if (!known) return std::string(kStillJoining);
  std::string text = fmt::format("ERR '{}' needs feature level {}, and the cluster is at {}",
                                 spec.name, needed, level);
  const uint64_t member = state.level_held_back_by.load(std::memory_order_relaxed);
  if (member == 0) return text + ", which is about to rise: try again";
  return text + fmt::format(
                    ": upgrade node {} (see RAFT MEMBERS), or turn its raft.hold_feature_level off",
                    member);
}

void FeatureLevels::hear(raft::NodeId from, const Note& note,
                         const raft::Configuration& configuration) {
  if (const auto question = kAskLevelNote.read(note)) {
    const auto [number, level] = *question;
    const Status supported = check_feature_level(FeatureLevel(level), "this node's cluster");
    if (supported)
      return tell_(from, kLevelNote(number, supported_by(self_, configuration).number()));
    // This node refuses entries of a higher level, whoever sends them. A message alone must not end
    // the process.
    if (!std::exchange(too_old_, true)) log_error("{}", supported.error().message);
  } else if (const auto answer = kLevelNote.read(note); answer && supported_.contains(from)) {
    const auto [number, level] = *answer;
    if (number == supported_[from].question) supported_[from].level = FeatureLevel(level);
  }
}

void FeatureLevels::ask(const raft::Configuration& configuration) {
  std::erase_if(supported_, [&](const auto& known) {
    return raft::find_member(configuration.members, known.first) == nullptr;
  });
  for (const raft::Member& member : configuration.members) {
    if (member.id == self_) continue;
    Supported& known = supported_[member.id];
    if (known.level >= kFeatureLevelMax) continue;
    known.question = ++question_;
    tell_(member.id, kAskLevelNote(known.question, configuration.level.number()));
  }
}

FeatureLevel FeatureLevels::supported_by(raft::NodeId member,
                                         const raft::Configuration& configuration) const {
  if (member == self_) {
    return hold_ ? std::max(configuration.level, kFeatureLevelFloor) : kFeatureLevelMax;
  }
  auto known = supported_.find(member);
  return known == supported_.end() ? FeatureLevel() : known->second.level.value_or(FeatureLevel());
}

FeatureLevel FeatureLevels::target(const raft::Configuration& configuration) const {
  FeatureLevel common = kFeatureLevelMax;
  for (const raft::Member& member : configuration.members) {
    common = std::min(common, supported_by(member.id, configuration));
  }
  const FeatureLevel of_majority(
      static_cast<uint32_t>(raft::quorum_value(configuration, [&](raft::NodeId voter) -> uint64_t {
        return supported_by(voter, configuration).number();
      })));
  const FeatureLevel floor = of_majority.is_served() ? kFeatureLevelFloor : FeatureLevel();
  return std::max({configuration.level, common, floor});
}

raft::NodeId FeatureLevels::held_back_by(const raft::Configuration& configuration) const {
  raft::NodeId least;
  FeatureLevel common = kFeatureLevelMax;
  for (const raft::Member& member : configuration.members) {
    const FeatureLevel supported = supported_by(member.id, configuration);
    if (supported >= common) continue;
    common = supported;
    least = member.id;
  }
  return least;
}

}  // namespace kvorum::replica
