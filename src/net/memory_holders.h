// MemoryHolders: the connections of a port, as a memory budget sees them. For the loop's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace kvorum::net {

class MemoryHolders {
 public:
  struct Holder {
    uint64_t id = 0;  // never reused
    size_t bytes = 0;
    bool trusted = false;  // it has logged in, or is known otherwise
  };

  virtual ~MemoryHolders() = default;
  // What all connections hold. Cheap, and may be too high.
  virtual size_t held_bytes() const = 0;
  virtual std::vector<Holder> holders() const = 0;
  // Frees what a connection holds, and returns its address unless it has already gone.
  virtual std::optional<std::string> evict(uint64_t id) = 0;

  // Called during a turn when held_bytes() may have grown. It may call evict().
  std::function<void()> on_growth = [] {};
};

}  // namespace kvorum::net
