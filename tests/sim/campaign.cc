#include "tests/sim/campaign.h"

namespace kvorum::sim {

std::optional<std::string> failure_of(const SimulationOptions& options, SimulationReport& sum) {
  try {
    sum.add(Simulation(options).run());
  } catch (const Violation& violation) {
    return fmt::format("{}\nagain with: sim_run --trace --seed {} --replicas {}{}{}{}",
                       violation.what(), options.seed, options.replicas,
                       options.working_set_percent == 100 ? " --working-sets" : "",
                       options.hazards.eviction ? " --with eviction" : "",
                       options.hazards.etcd ? " --with etcd" : "");
  }
  return std::nullopt;
}

uint64_t new_seed() {
  return static_cast<uint64_t>(std::chrono::system_clock::now().time_since_epoch().count()) %
         1'000'000'000'000;
}

std::string describe(const SimulationReport& sum, uint64_t runs, double seconds) {
  return fmt::format(
      "{} runs in {:.1f} s, {:.1f} million messages a minute: {} messages, {} events, {} nodes, {} "
      "elections, {} crashes, {} snapshots, {} batches acknowledged, {} not, {} reads, "
      "{} write-backs, {} crashes within them, {} replies in {} runs with client loops, {} "
      "evictions, {} cache hits; etcd: {} responses, {} old reads, {} ends of leases, {} events, "
      "{} progress marks, {} compacted watches",
      runs, seconds, static_cast<double>(sum.messages) * 60 / seconds / 1e6, sum.messages,
      sum.events, sum.nodes, sum.elections, sum.crashes, sum.snapshots, sum.acknowledged,
      sum.errors, sum.reads, sum.working.write_backs, sum.working.crashes, sum.loop_replies,
      sum.runs_with_loops, sum.evictions, sum.cache_hits, sum.etcd.responses, sum.etcd.old_reads,
      sum.etcd.lease_ends, sum.etcd.events, sum.etcd.progress, sum.etcd.compacted_watches);
}

}  // namespace kvorum::sim
