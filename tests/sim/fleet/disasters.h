// The life of a fleet, determined by one seed: it founds a cluster, goes through disasters, and
// must end as one cluster. ../README.md has the faults and the checks.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::sim::fleet {

// Deliberate bugs, to show that the checks find them.
enum class Bug : uint8_t {
  kNone,
  kForgetLostAddresses,   // a cluster may be founded where members were given up
  kLineageOnlyInFolders,  // members that join after a takeover know nothing of it
  kNeverCompare,          // clusters only meet when one dials its members
  kRefusalIsSilence,      // a member with another secret counts as dead
  kPlanAgain,             // a takeover goes without the member that the preview has chosen
  kReadyBeforeItVotes,    // a node is ready as soon as it has data and a leader
  kUnmarkedWrites,        // a leader accepts writes without changing the mark in its configuration
};
struct BugName {
  Bug bug;
  std::string_view name;
  std::string_view found_as;  // part of the violation
};
inline constexpr std::array kBugs = {
    BugName{Bug::kForgetLostAddresses, "forget_lost_addresses", "serving two clusters"},
    BugName{Bug::kLineageOnlyInFolders, "lineage_only_in_folders", "serving two clusters"},
    BugName{Bug::kNeverCompare, "never_compare", "serving two clusters"},
    BugName{Bug::kRefusalIsSilence, "refusal_is_silence", "makes a second cluster"},
    BugName{Bug::kPlanAgain, "plan_again", "the preview has promised"},
    BugName{Bug::kReadyBeforeItVotes, "ready_before_it_votes", "replacement of its disks"},
    BugName{Bug::kUnmarkedWrites, "unmarked_writes", "has accepted a write"},
};

struct Options {
  uint64_t seed = 0;
  Bug bug = Bug::kNone;
  bool trace = false;
  // The founder of a takeover loses its disk while only a replica has its snapshot.
  bool loses_founder = false;
};

struct Report {
  uint64_t runs = 0;
  uint64_t foundings = 0;
  uint64_t takeovers = 0;
  uint64_t forced = 0;
  uint64_t splits = 0;     // how often several clusters were seen to serve
  uint64_t stops = 0;      // of nodes that have met another cluster
  uint64_t yields = 0;     // clusters without writes that have stopped for a rival
  uint64_t decisions = 0;  // of operators, between rivals
  uint64_t refused_surveys = 0;
  uint64_t deadlocks = 0;  // takeovers that had to wait, because they keep a majority
  uint64_t leftovers = 0;  // nodes that an operator had to empty although they had not stopped

  std::string text() const;
};

// Returns what went wrong with this seed, and adds what happened to `sum`.
std::optional<std::string> failure_of(const Options& options, Report& sum);

}  // namespace kvorum::sim::fleet
