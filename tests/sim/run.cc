// sim_run: runs simulations until the time is up or a guarantee is broken.
#include <fmt/format.h>

#include <array>
#include <chrono>
#include <cstdlib>
#include <string_view>

#include "tests/sim/campaign.h"
#include "tests/sim/fleet/disasters.h"

namespace {

using namespace kvorum::sim;

constexpr std::string_view kUsage =
    "usage: sim_run [--seconds N] [--seed S] [--runs N] [--mutation NAME]\n"
    "               [--with NAME]... [--without NAME]...\n"
    "               [--working-sets] [--replicas N] [--fleet] [--lose-founder] [--trace]\n"
    "  --seconds   of new seeds, drawn from the clock (20)\n"
    "  --seed      this one alone, which runs as it did the first time\n"
    "  --runs      with --seed: so many seeds from that one on, in one process (1)\n"
    "  --mutation  with a deliberate bug (cluster/mutation.h, fleet/disasters.h)\n"
    "  --with, --without   a hazard: rollbacks, wrong_clocks, unequal_options, hanging_disks,\n"
    "              low_disks, old_folders, founding, wiped_disks, moves,\n"
    "              wrong_states, scripts, changed_timeouts, sites, client_loops, eviction,\n"
    "              etcd, or all\n"
    "  --working-sets   in every seed, not only in a fifth\n"
    "  --replicas  this many at a second site, in every seed\n"
    "  --fleet     machines that found, join and take over clusters, instead of one cluster\n"
    "  --lose-founder   a fleet that loses a takeover's founder while only a replica has its data\n"
    "  --trace     what happens, on standard error\n";

struct HazardName {
  bool Hazards::*hazard;
  std::string_view name;
};
constexpr std::array kHazards = {
    HazardName{&Hazards::rollbacks, "rollbacks"},
    HazardName{&Hazards::wrong_clocks, "wrong_clocks"},
    HazardName{&Hazards::unequal_options, "unequal_options"},
    HazardName{&Hazards::hanging_disks, "hanging_disks"},
    HazardName{&Hazards::low_disks, "low_disks"},
    HazardName{&Hazards::old_folders, "old_folders"},
    HazardName{&Hazards::founding, "founding"},
    HazardName{&Hazards::wiped_disks, "wiped_disks"},
    HazardName{&Hazards::moves, "moves"},
    HazardName{&Hazards::wrong_states, "wrong_states"},
    HazardName{&Hazards::scripts, "scripts"},
    HazardName{&Hazards::changed_timeouts, "changed_timeouts"},
    HazardName{&Hazards::sites, "sites"},
    HazardName{&Hazards::client_loops, "client_loops"},
    HazardName{&Hazards::eviction, "eviction"},
    HazardName{&Hazards::etcd, "etcd"},
};

bool set_hazard(Hazards& hazards, std::string_view name, bool on) {
  bool known = false;
  for (const HazardName& hazard : kHazards) {
    if (name != hazard.name && name != "all") continue;
    hazards.*hazard.hazard = on;
    known = true;
  }
  return known;
}

struct Arguments {
  SimulationOptions options;
  bool runs_fleets = false;
  bool loses_founder = false;
  fleet::Bug bug = fleet::Bug::kNone;
  uint64_t seconds = 20;
  uint64_t runs = 1;
  bool has_seed = false;
  bool usable = true;
};

Arguments parse(int count, char** values) {
  Arguments arguments;
  for (int i = 1; i < count; ++i) {
    const std::string_view name = values[i];
    if (name == "--trace") {
      arguments.options.trace = true;
      continue;
    }
    if (name == "--working-sets") {
      arguments.options.working_set_percent = 100;
      continue;
    }
    if (name == "--fleet" || name == "--lose-founder") {
      arguments.loses_founder |= name != "--fleet";
      arguments.runs_fleets = true;
      continue;
    }
    if (i + 1 == count) {
      arguments.usable = false;
      break;
    }
    const char* value = values[++i];
    if (name == "--seconds") {
      arguments.seconds = std::strtoull(value, nullptr, 10);
    } else if (name == "--runs") {
      arguments.runs = std::strtoull(value, nullptr, 10);
    } else if (name == "--replicas") {
      arguments.options.replicas = std::strtoull(value, nullptr, 10);
    } else if (name == "--seed") {
      arguments.options.seed = std::strtoull(value, nullptr, 10);
      arguments.has_seed = true;
    } else if (name == "--with" || name == "--without") {
      arguments.usable &= set_hazard(arguments.options.hazards, value, name == "--with");
    } else if (name == "--mutation") {
      for (const MutationName& known : kMutations) {
        if (known.name == value) arguments.options.mutation = known.mutation;
      }
      for (const fleet::BugName& known : fleet::kBugs) {
        if (known.name == value) arguments.bug = known.bug;
      }
      arguments.runs_fleets |= arguments.bug != fleet::Bug::kNone;
      arguments.usable &=
          arguments.options.mutation != Mutation::kNone || arguments.bug != fleet::Bug::kNone;
    } else {
      arguments.usable = false;
    }
  }
  return arguments;
}

}  // namespace

int main(int count, char** values) {
  using Clock = std::chrono::steady_clock;
  Arguments arguments = parse(count, values);
  if (!arguments.usable) {
    fmt::print(stderr, "{}", kUsage);
    return 2;
  }
  if (!arguments.has_seed) arguments.options.seed = new_seed();
  const auto begin = Clock::now();
  SimulationReport sum;
  fleet::Report fleets;
  uint64_t runs = 0;
  do {
    const SimulationOptions& options = arguments.options;
    const auto failure =
        arguments.runs_fleets
            ? fleet::failure_of(
                  {options.seed, arguments.bug, options.trace, arguments.loses_founder}, fleets)
            : failure_of(options, sum);
    if (failure) {
      fmt::print("{}\n", *failure);
      return 1;
    }
    ++runs;
    ++arguments.options.seed;
  } while (arguments.has_seed ? runs < arguments.runs
                              : Clock::now() - begin < std::chrono::seconds(arguments.seconds));
  const std::chrono::duration<double> elapsed = Clock::now() - begin;
  fmt::print("{}\n", arguments.runs_fleets ? fleets.text() : describe(sum, runs, elapsed.count()));
  return 0;
}
