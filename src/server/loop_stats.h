// LoopStats: the counters of a client loop. Only the loop's thread uses them. INFO asks every loop
// for a copy and adds them up.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <unordered_map>

#include "base/clock.h"
#include "command/spec.h"

namespace kvorum::server {

struct CommandStats {
  uint64_t calls = 0;
  uint64_t microseconds = 0;
  uint64_t rejected = 0;
  uint64_t failed = 0;
  // Calls by duration: bucket i counts those that took at most 2^i microseconds and do not belong
  // to a lower bucket. The last one also counts all longer calls.
  static constexpr size_t kBuckets = 31;
  std::array<uint64_t, kBuckets> by_duration{};

  void note_call(Monotonic elapsed);
  // How long this part of the calls took at most, in microseconds, rounded up to a bucket's limit.
  uint64_t percentile(double part) const;
  void add(const CommandStats& other);
};

struct LoopStats {
  uint64_t clients = 0;
  uint64_t connections_accepted = 0;
  uint64_t connections_rejected = 0;
  uint64_t input_bytes = 0;
  uint64_t output_bytes = 0;
  uint64_t commands = 0;
  uint64_t commands_per_second = 0;  // over about the last second
  uint64_t keyspace_hits = 0;
  uint64_t keyspace_misses = 0;
  uint64_t input_bytes_max = 0;    // largest input held for a connection
  uint64_t output_bytes_max = 0;   // largest unsent output of a connection
  uint64_t closed_for_output = 0;  // exceeded an output buffer limit
  uint64_t closed_for_memory = 0;  // to get below server.max_pending_bytes
  uint64_t subscribers = 0;
  uint64_t channels = 0;
  uint64_t patterns = 0;
  uint64_t watchers = 0;
  uint64_t watchers_behind = 0;
  uint64_t watchers_dropped = 0;
  uint64_t watch_catch_ups = 0;  // by watchers that had been too slow
  uint64_t watches_lost = 0;     // `lost` marks sent
  uint64_t events_queued = 0;
  uint64_t events_sent = 0;
  uint64_t watching_transactions = 0;
  std::map<std::string_view, uint64_t> denials;  // by the reason in ACL LOG, which is a literal
  uint64_t tracking_clients = 0;
  uint64_t tracking_keys = 0;
  uint64_t tracking_items = 0;
  uint64_t tracking_prefixes = 0;
  uint64_t blocked_clients = 0;
  std::unordered_map<const command::CommandSpec*, CommandStats> by_command;
  std::map<std::string, uint64_t, std::less<>> errors;  // by error word

  void note_error(std::string_view reply);
  void add(const LoopStats& other);
};

}  // namespace kvorum::server
