// The pieces that trees are made of: rows and nodes. A piece belongs to the version in which it was
// born, and never changes once that version is published. Later versions share it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace kvorum::storage {

// Begins to fetch a cache line. Without the statement, GCC drops calls of functions that do nothing
// else.
inline void prefetch_line(const void* address) {
  __builtin_prefetch(address);
  asm volatile("");
}

struct Piece {
  enum Flag : uint8_t {
    kNode = 1,
    kSpilled = 2,      // lies in the SpillArea
    kChange = 4,       // a row that a transaction made; it must be written back
    kErasure = 8,      // a change that removes the row with its key
    kFresh = 16,       // a change that replaces no stored row, so erasing it needs no erasure
    kNew = 32,         // a change that replaces no row of the last cut (ChangeSet)
    kLasting = 64,     // belongs to a tree whose rows stay after a write-back
    kOfHistory = 128,  // lies in the HistoryArea. As an argument: it may
  };

  uint64_t born() const { return uint64_t{born_high} << 32 | born_low; }
  void set_born(uint64_t version) {
    born_low = static_cast<uint32_t>(version);
    born_high = static_cast<uint16_t>(version >> 32);
  }
  bool is(Flag flag) const { return (flags & flag) != 0; }

  // 48 bits last for 89 years at 100,000 commits a second.
  uint32_t born_low;
  uint16_t born_high;
  uint8_t flags;
  mutable uint8_t used;  // of a row: since eviction last passed it. Any thread may set it
};

// Followed by its key and its value.
struct Row : Piece {
  std::string_view key() const { return {text(), key_bytes}; }
  std::string_view value() const { return {text() + key_bytes, value_bytes}; }
  size_t bytes() const { return sizeof(Row) + key_bytes + value_bytes; }
  const char* text() const { return reinterpret_cast<const char*>(this + 1); }
  char* text() { return reinterpret_cast<char*>(this + 1); }

  // Whether it is a change that was made after this version.
  bool changed_since(uint64_t version) const { return is(kChange) && born() > version; }

  bool was_used() const { return std::atomic_ref(used).load(std::memory_order_relaxed) != 0; }
  void set_used(bool now) const {
    // Most calls write nothing, so processors keep sharing the cache line.
    if (was_used() != now) std::atomic_ref(used).store(now ? 1 : 0, std::memory_order_relaxed);
  }

  uint32_t key_bytes;
  uint32_t value_bytes;
};

}  // namespace kvorum::storage
