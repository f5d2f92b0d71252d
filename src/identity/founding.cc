#include "identity/founding.h"

#include <fmt/format.h>

#include <algorithm>
#include <sstream>
#include <vector>

namespace kvorum::identity {

Founding::Verdict Founding::end_round(std::span<const Answer> answers) {
  own_.circle.clear();
  const Answer* member = nullptr;
  for (const Answer& answer : answers) {
    const auto* in = std::get_if<InCluster>(&answer.says);
    if (in == nullptr) continue;
    if (member == nullptr) member = &answer;
    const std::string& first = std::get<InCluster>(member->says).cluster;
    if (in->cluster == first) continue;
    return Wait{fmt::format(
        "{} belongs to cluster {}, but {} to cluster {}: stop the node that has the wrong data, or "
        "take it out of raft.join",
        member->address, first, answer.address, in->cluster)};
  }
  if (member != nullptr) return std::get<InCluster>(member->says);
  std::vector<std::string_view> reasons;
  for (const Answer& answer : answers) {
    if (const auto* silent = std::get_if<Silent>(&answer.says)) reasons.push_back(silent->why);
  }
  if (!reasons.empty()) return Wait{fmt::format("{}", fmt::join(reasons, "; "))};
  return among_empty_nodes(answers);
}

Founding::Verdict Founding::among_empty_nodes(std::span<const Answer> answers) {
  own_.circle.insert(own_.token);
  for (const Answer& answer : answers) own_.circle.insert(std::get<Empty>(answer.says).token);
  if ((own_.token & kReplicaBit) != 0) {
    return Wait{
        "this node is a replica, and all listed nodes are empty. If the cluster runs elsewhere, "
        "add "
        "the peer address of one of its members to raft.join"};
  }
  for (const Answer& answer : answers) {
    const auto& other = std::get<Empty>(answer.says);
    if (other.token == own_.token) continue;
    if (!other.circle.contains(own_.token) || !std::ranges::includes(own_.circle, other.circle)) {
      return Wait{fmt::format(
          "the node at {} is empty too, but it does not reach the same nodes as this one: give all "
          "members the same raft.join, and check that they can reach each other",
          answer.address)};
    }
    if (other.circle == own_.circle && other.token < own_.token) return Wait{};
  }
  return Found{};
}

std::string encode(const Founding::Empty& empty) {
  return fmt::format("{} {}", empty.token, fmt::join(empty.circle, " "));
}

std::optional<Founding::Empty> decode_empty(std::string_view text) {
  std::istringstream words{std::string(text)};
  Founding::Empty empty;
  if (!(words >> empty.token)) return std::nullopt;
  for (uint64_t token = 0; words >> token;) empty.circle.insert(token);
  if (!words.eof()) return std::nullopt;
  return empty;
}

}  // namespace kvorum::identity
