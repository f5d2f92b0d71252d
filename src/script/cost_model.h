// CostModel: the charges and limits of scripts that differ between feature levels. Like all other
// charges, they are part of the format of the log, so a cost model that was released never changes.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/feature_level.h"

namespace kvorum::script {

struct CostModel {
  // Whether the work inside Lua and inside commands is counted: surcharge(), lua_tables.cc,
  // lua_runtime.cc and command_cost.h. Otherwise commands are charged by what they declare.
  bool thorough = false;
  int instructions_per_hook = 0;
  uint64_t copied_bytes_shift = 0;
  uint64_t steps_per_call = 0;  // of a command
  uint64_t steps_per_call_argument = 0;
  uint64_t compile_steps_max = 0;  // a program that was stored must compile whenever it is needed
  uint64_t heap_bytes_max = 0;     // with free blocks
  uint64_t used_bytes_max = 0;     // whatever scripts.max_memory_bytes says
  uint64_t source_bytes_max = 2 << 20;
  uint64_t compile_bytes_max = 16 << 20;
  bool read_only_globals = false;
  // Whether only Lua's own limits apply to arguments, nesting and patterns, as in Redis.
  bool full_lua = false;

  // What the meter allows under scripts.max_steps. A thorough cost model counts more of the same
  // work, so low limits are doubled, and still allow the scripts for which they were chosen. Beyond
  // those, a step of the option is half a step of the meter.
  uint64_t meter_steps(uint64_t max_steps) const {
    constexpr uint64_t kLowLimitMax = 100'000'000;
    const uint64_t low = std::min(max_steps, kLowLimitMax);
    return thorough ? 2 * low + (max_steps - low) / 2 : max_steps;
  }
};

inline constexpr CostModel kFirstCosts{.thorough = false,
                                       .instructions_per_hook = 100,
                                       .copied_bytes_shift = 4,
                                       .steps_per_call = 150,
                                       .steps_per_call_argument = 30,
                                       .compile_steps_max = 20'000'000,
                                       .heap_bytes_max = 1 << 30,
                                       .used_bytes_max = 256 << 20};

inline constexpr CostModel kAnySizeCosts{
    .thorough = true,
    .instructions_per_hook = 101,  // prime: see count_instructions
    .copied_bytes_shift = 5,
    .steps_per_call = 30,
    .steps_per_call_argument = 4,
    .compile_steps_max = 100'000'000,
    .heap_bytes_max = uint64_t{4095} << 20,
    .used_bytes_max = uint64_t{3} << 30};

inline constexpr CostModel kRedis8Costs = [] {
  CostModel cost_model = kAnySizeCosts;
  cost_model.read_only_globals = true;
  return cost_model;
}();

inline constexpr CostModel kFullLuaCosts = [] {
  constexpr uint64_t kSourceBytesMax = 8 << 20;
  CostModel cost_model = kAnySizeCosts;
  cost_model.source_bytes_max = kSourceBytesMax;
  cost_model.compile_steps_max = 200'000'000;
  cost_model.compile_bytes_max = 64 << 20;
  cost_model.full_lua = true;
  return cost_model;
}();

inline const CostModel& cost_model_at(FeatureLevel feature_level) {
  if (feature_level.has_full_lua()) return kFullLuaCosts;
  if (feature_level.has_redis8()) return kRedis8Costs;
  return feature_level.has_any_size() ? kAnySizeCosts : kFirstCosts;
}

}  // namespace kvorum::script
