// Tells the scenario that runs a generator how far the generator is.
#pragma once

#include <fmt/format.h>

#include <cstdio>
#include <string_view>

namespace kvorum::benchmarks {

inline void announce(std::string_view what) {
  fmt::print("{}\n", what);
  std::fflush(stdout);
}

}  // namespace kvorum::benchmarks
