// For background work that must not slow down other threads.
#pragma once

#include <cstdint>

namespace kvorum {

// What a thread gets of another thread's share when all processors are busy.
enum class Pace : uint8_t {
  kEqual,
  kPolite,    // a third: for work that writes have to wait for if it falls behind
  kYielding,  // a tenth, so it still makes progress
};

// Lowers the priority of the calling thread permanently.
void keep_pace(Pace pace);

}  // namespace kvorum
