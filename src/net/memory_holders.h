// MemoryHolders: the connections of a port, as a memory budget sees them, and MemoryClaim: memory
// that the port asks for before it uses more. For the loop's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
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
  struct Budget {
    size_t bytes_max = SIZE_MAX;
    size_t used_bytes = 0;  // by all ports, including their claims
  };

  virtual ~MemoryHolders() = default;
  // What the connections hold besides the claims and the buffers of their sockets, which the loop's
  // ConnectionSet counts. Cheap, and may be too high.
  virtual size_t held_bytes() const { return 0; }
  virtual std::vector<Holder> holders() const = 0;
  // Frees what a connection holds, and returns its address unless it has already gone.
  virtual std::optional<std::string> evict(uint64_t id) = 0;
  // The connection with the largest reply among those whose client has stopped reading.
  virtual std::optional<Holder> stalled_reader() const { return std::nullopt; }
  size_t claimed_bytes() const { return *claimed_bytes_; }

  // Called during a turn when held_bytes() may have grown. It may call evict().
  std::function<void()> on_growth = [] {};
  // Called before a claim grows by `bytes`. It may call evict() to make room for them.
  std::function<Budget(size_t bytes)> prepare_claim = [](size_t) { return Budget(); };
  // Called when a claim of `bytes` was refused.
  std::function<void(size_t bytes)> on_refusal = [](size_t) {};

 private:
  friend class MemoryClaim;
  // Shared, because a callback that holds a claim may outlive the port.
  const std::shared_ptr<size_t> claimed_bytes_ = std::make_shared<size_t>(0);
};

// Claims leave this much of the budget to requests and small replies.
constexpr size_t claimable_bytes(size_t budget_bytes) {
  return budget_bytes - budget_bytes / 8;
}

class MemoryClaim {
 public:
  // A claim up to this size is never refused, so that large replies cannot lock out small ones.
  static constexpr size_t kSmallBytes = size_t{256} << 10;
  // How much of the budget one claim may take.
  enum class Share : uint8_t { kHalf, kAll };

  MemoryClaim(MemoryHolders& port, Share share)
      : port_(port), total_(port.claimed_bytes_), share_(share) {}
  ~MemoryClaim() { release(); }
  MemoryClaim(const MemoryClaim&) = delete;
  MemoryClaim& operator=(const MemoryClaim&) = delete;

  // If the budget has no room, this releases the claim and returns false.
  [[nodiscard]] bool resize(size_t bytes);
  void release() { set(0); }

 private:
  void set(size_t bytes);

  MemoryHolders& port_;
  const std::shared_ptr<size_t> total_;
  const Share share_;
  size_t bytes_ = 0;
};

}  // namespace kvorum::net
