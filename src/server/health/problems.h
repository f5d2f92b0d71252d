// The one diagnosis of a cluster, which RAFT HEALTH, the dashboard, `kvorum status` and the metric
// kvorum_problem all show. Pure functions.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "raft/types.h"

namespace kvorum::server {

// A notice needs no action. Critical means that clients get errors, or that data are at risk.
enum class Severity : uint8_t { kNotice, kWarning, kCritical };
std::string_view name_of(Severity severity);

struct ProblemKind {
  std::string_view name;
  Severity severity;
  std::string_view summary;  // {} stands for the member or the archive
  std::string_view consequence;
  std::string_view remedy;
};
std::span<const ProblemKind> problem_kinds();

struct Problem {
  std::string_view name;
  Severity severity = Severity::kWarning;
  raft::NodeId member;  // kNoNode if it concerns the whole cluster
  std::string subject;  // the member's address, the archive's name, or empty
  std::string summary;
  std::string consequence;
  std::string_view remedy;
};

enum class MemberState : uint8_t { kUnknown, kUpToDate, kBehind, kNotAnswering };
std::string_view name_of(MemberState state);

// What a node knows of its cluster at one moment.
struct Findings {
  struct Member {
    raft::NodeId id;
    std::string address;
    bool votes = false;
    bool is_replica = false;
    MemberState state = MemberState::kUnknown;
    std::string symptoms{};  // see replica::Symptoms::names()
  };
  enum class Leader : uint8_t { kNone, kSilent, kAnswers };

  std::vector<Member> members{};
  Leader leader = Leader::kAnswers;
  bool is_listed = true;        // this node is among the members
  bool expects_others = false;  // its options name other members
  bool is_budget_used_up = false;
  std::vector<std::string> archives_behind{};
  std::vector<std::string> archives_damaged{};
};

// The worst come first.
std::vector<Problem> problems_in(const Findings& findings);
// "ok", "warning" or "critical".
std::string_view health_with(const std::vector<Problem>& problems);

}  // namespace kvorum::server
