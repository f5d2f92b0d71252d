// MEMORY STATS, DOCTOR, PURGE. MEMORY USAGE reads a key, so it is in src/command.

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "server/client/client_context.h"
#include "server/commands/command_rows.h"
#include "server/commands/info.h"
#include "server/node_services.h"
#include "server/process_memory.h"
#include "server/reads/local_reader.h"

namespace kvorum::server {

namespace {

using command::Args;

// The data set is the part of the data that is in memory.
void memory_stats(ClientContext& client, Args /*args*/) {
  const uint64_t used = allocated_bytes();
  const uint64_t resident = process_memory("VmRSS");
  const uint64_t peak = std::max(used, process_memory("VmHWM"));
  const uint64_t data = std::min(used, client.node().store.stats().cache_bytes_used);
  uint64_t keys = 0;
  for (const auto& each : count_keys(client.loop().part<LocalReader>())) keys += each.second.keys;
  const auto ratio = [](uint64_t part, uint64_t whole) {
    return whole == 0 ? 0.0 : static_cast<double>(part) / static_cast<double>(whole);
  };
  const std::pair<std::string_view, uint64_t> counts[] = {
      {"peak.allocated", peak},
      {"total.allocated", used},
      {"replication.backlog", 0},
      {"clients.slaves", 0},
      {"clients.normal", client.node().client_memory.bytes()},
      {"overhead.total", used - data},
      {"keys.count", keys},
      {"keys.bytes-per-key", keys == 0 ? 0 : data / keys},
      {"dataset.bytes", data},
      {"fragmentation.bytes", resident - std::min(resident, used)},
  };
  const std::pair<std::string_view, double> ratios[] = {
      {"dataset.percentage", 100 * ratio(data, used)},
      {"peak.percentage", 100 * ratio(used, peak)},
      {"fragmentation", ratio(resident, used)},
  };
  resp::ReplyWriter& reply = client.reply();
  reply.map(std::size(counts) + std::size(ratios));
  for (const auto& [name, value] : counts) {
    reply.bulk(name);
    reply.integer(static_cast<int64_t>(value));
  }
  for (const auto& [name, value] : ratios) {
    reply.bulk(name);
    reply.real(value);
  }
}

void memory_doctor(ClientContext& client, Args /*args*/) {
  // Code, stacks and the allocator's caches are resident without being allocated.
  constexpr uint64_t kUnallocatedBytesUsual = 64 << 20;
  const Config& config = client.config();
  const uint64_t used = allocated_bytes();
  const uint64_t resident = process_memory("VmRSS");
  std::string findings;
  if (resident > used + used / 2 + kUnallocatedBytesUsual) {
    findings += "Much resident memory is unused. MEMORY PURGE returns free pages to the system.\n";
  }
  if (client.node().client_memory.bytes() > pending_bytes_max_of(config) / 2) {
    findings += "Clients hold over half of server.max_pending_bytes. CLIENT LIST shows which.\n";
  }
  if (process_memory("VmSwap") > resident / 10) {
    findings += "The process is partly swapped out. Lower storage.cache_bytes, or add memory.\n";
  }
  if (findings.empty()) findings = "No memory problem was found.\n";
  client.reply().verbatim(
      "txt", fmt::format("{} MiB are allocated and {} MiB resident. The budget is {} MiB.\n{}",
                         used >> 20, resident >> 20, cache_bytes_of(config) >> 20, findings));
}

void memory_purge(ClientContext& client, Args /*args*/) {
  purge_allocator();
  client.reply().ok();
}

constexpr LocalFamily kMemoryFamily{"server", "@slow"};

constexpr command::CommandSpec kMemoryRows[] = {
    local_row(kMemoryFamily, "memory|stats", 2, "4.0.0", "O(1)",
              "Show what this node uses its memory for", "", memory_stats,
              "nondeterministic_output"),
    local_row(kMemoryFamily, "memory|doctor", 2, "4.0.0", "O(1)",
              "Report this node's memory problems", "", memory_doctor, "nondeterministic_output"),
    local_row(kMemoryFamily, "memory|purge", 2, "4.0.0", "O(N) where N is the number of free pages",
              "Return unused memory to the system", "", memory_purge),
};

}  // namespace

std::span<const command::CommandSpec> memory_commands() {
  return kMemoryRows;
}

}  // namespace kvorum::server
