// AwaitedMoves: the lists at which a BLMOVE or BRPOPLPUSH waits, on all loops of a node. Keys are
// counted by their hash, so may_have() can be true for another key too. Any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

namespace kvorum::server {

class AwaitedMoves {
 public:
  void add(std::string_view source) {
    ++counts_[bucket_of(source)];
    ++total_;
  }
  void remove(std::string_view source) {
    --counts_[bucket_of(source)];
    --total_;
  }
  bool empty() const { return total_.load() == 0; }
  bool may_have(std::string_view key) const { return counts_[bucket_of(key)].load() > 0; }

  // A link is a finished move that may have left its element for another move.
  void note_link() { ++links_; }
  uint64_t links() const { return links_.load(); }

 private:
  static constexpr size_t kBuckets = 4096;
  static size_t bucket_of(std::string_view key) {
    return std::hash<std::string_view>()(key) % kBuckets;
  }

  std::array<std::atomic<uint32_t>, kBuckets> counts_{};
  std::atomic<uint32_t> total_{0};
  std::atomic<uint64_t> links_{0};
};

}  // namespace kvorum::server
