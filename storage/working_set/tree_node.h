// The nodes of a B+ tree. A node points to its rows, so copying it copies none. It also holds
// bytes that its keys have in common, and the next eight of each, so a search rarely reads a row.
//
// A leaf with n entries has n + 1 gaps: before, between and after them, up to the separators around
// it. A gap is known if the table has no row there. An entry is a row, or a marker: a key without a
// row, at which a known gap ends.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/bytes.h"
#include "base/short_bytes.h"
#include "storage/working_set/piece.h"

namespace kvorum::storage {

inline constexpr size_t kPrefixWords = 5;
inline constexpr size_t kCacheLineBytes = 64;

// A key, prepared for comparisons: its beginning as big-endian numbers, filled up with zeros.
class Probe {
 public:
  explicit Probe(std::string_view key) : key_(key) {
    const size_t bytes = std::min(key.size(), 8 * (kPrefixWords + 1));
    const size_t whole = bytes / 8;
    const size_t rest = bytes % 8;
    for (size_t i = 0; i < whole; ++i) words_[i] = get_u64_be(key.data() + 8 * i);
    if (rest == 0) return;
    words_[whole] =
        whole > 0 ? get_u64_be(key.data() + bytes - 8) << (64 - 8 * rest) : leading_word(key);
  }

  std::string_view key() const { return key_; }
  uint64_t word(size_t number) const { return words_[number]; }
  const uint64_t* words() const { return words_.data(); }
  // The eight bytes from `offset` on.
  uint64_t head(size_t offset) const {
    const size_t shift = offset % 8 * 8;
    return words_[offset / 8] << shift | words_[offset / 8 + 1] >> 1 >> (63 - shift);
  }

 private:
  std::string_view key_;
  std::array<uint64_t, kPrefixWords + 2> words_{};
};

struct TreeNode : Piece {
  // A leaf then takes 512 bytes.
  static constexpr unsigned kEntriesMax = 28;

  struct Found {
    unsigned index;  // of the first entry that is not less than the key
    bool exact;
  };
  Found search(const Probe& probe) const;
  unsigned heads_below(uint64_t head) const;

  bool is_leaf() const { return level == 0; }
  size_t bytes() const;
  // Only for an inner node, which has one child more than it has entries.
  TreeNode* child(unsigned index) const;
  void set_child(unsigned index, TreeNode* node);
  // Only for a leaf. Gap i is the one before entry i.
  bool is_known(unsigned gap) const { return (known >> gap & 1) != 0; }
  bool is_marker(unsigned index) const { return (markers >> index & 1) != 0; }
  // Begins to fetch what a search reads. The node's own level is not in the cache yet.
  void prefetch(unsigned node_level = 0) const;

  // The following are for a node that is not published yet.
  void clear(unsigned node_level);
  // In a leaf, both parts of the divided gap are as known as it was.
  void insert(unsigned index, const Row* row, bool marker);
  // The same for ascending rows that all belong into this gap of a leaf, which has room for them.
  void insert_run(unsigned index, std::span<const Row* const> run);
  // Of an inner node: `right` follows the separator.
  void insert_child(unsigned index, const Row* separator, TreeNode* right);
  // In a leaf, the joined gap is known if both were. An inner node loses the child after the entry.
  void remove(unsigned index);
  // The same for the entries of a leaf from `begin` up to `end`.
  void remove_run(unsigned begin, unsigned end);
  // Moves the entries from `cut` on to `right`, which is empty. In an inner node, the entry at
  // `cut` goes to neither.
  void divide(unsigned cut, TreeNode& right);
  // Appends the next node's entries; in an inner node, after `separator`.
  void join(const Row* separator, const TreeNode& right);

  uint8_t count;
  uint8_t level;
  uint8_t prefix_bytes;
  uint8_t last_inserted;  // its index plus one, to recognize keys that arrive in order
  uint32_t known;         // a bit for each gap
  uint32_t markers;       // a bit for each entry
  uint32_t recent;        // the same: it may have come after the last cut before this leaf's birth
  std::array<uint64_t, kPrefixWords> prefix;
  std::array<uint64_t, kEntriesMax> heads;  // unused ones have all bits set
  std::array<const Row*, kEntriesMax> rows;

 private:
  int compare_prefix(const Probe& probe) const;
  Found search_equal_heads(unsigned first, std::string_view key) const;
  // Computes the prefix and the heads from the rows.
  void refit();
  // Does that if a longer prefix would spare searches from reading rows.
  void refit_if_blunt();
  // Keeps at most so many bytes of the prefix. Reads no row.
  void shorten_prefix(size_t bytes);
};

// Its entries are separators: the keys of a child are at least the separator before it.
struct InnerNode : TreeNode {
  // The rows below it, if somebody has counted them and found all gaps known. Any thread may note
  // that, since all find the same. A change below the node must forget it.
  std::optional<uint64_t> counted() const {
    const uint64_t noted = std::atomic_ref(count_plus_one).load(std::memory_order_relaxed);
    return noted != 0 ? std::optional(noted - 1) : std::nullopt;
  }
  void note_count(uint64_t below) const {
    std::atomic_ref(count_plus_one).store(below + 1, std::memory_order_relaxed);
  }
  void forget_count() { count_plus_one = 0; }

  std::array<TreeNode*, kEntriesMax + 1> children;
  mutable uint64_t count_plus_one;  // the last member, because copies leave it out
};

// The bits from `first` up to `end`, which is at most 31.
constexpr uint32_t bits_between(unsigned first, unsigned end) {
  return (uint32_t{1} << end) - (uint32_t{1} << first);
}

inline size_t TreeNode::bytes() const {
  return is_leaf() ? sizeof(TreeNode) : sizeof(InnerNode);
}
inline TreeNode* TreeNode::child(unsigned index) const {
  return static_cast<const InnerNode*>(this)->children[index];
}
inline void TreeNode::set_child(unsigned index, TreeNode* node) {
  static_cast<InnerNode*>(this)->children[index] = node;
}

inline void TreeNode::prefetch(unsigned node_level) const {
  constexpr size_t kSearchedBytes = sizeof(TreeNode) - sizeof(rows);
  const auto* const bytes = reinterpret_cast<const char*>(this);
#pragma GCC unroll 5
  for (size_t at = 0; at < kSearchedBytes; at += kCacheLineBytes) prefetch_line(bytes + at);
  // The pointers to its rows, or to its children.
  const char* const pointers = bytes + (node_level == 0 ? kSearchedBytes : sizeof(TreeNode));
#pragma GCC unroll 4
  for (size_t at = 0; at < sizeof(rows); at += kCacheLineBytes) prefetch_line(pointers + at);
}

inline int TreeNode::compare_prefix(const Probe& probe) const {
  const size_t whole = prefix_bytes / 8;
  for (size_t i = 0; i < whole; ++i) {
    if (probe.word(i) != prefix[i]) return probe.word(i) < prefix[i] ? -1 : 1;
  }
  const size_t rest = prefix_bytes % 8;
  if (rest == 0) return 0;
  const uint64_t word = probe.word(whole) & ~(~uint64_t{0} >> (8 * rest));
  if (word == prefix[whole]) return 0;
  return word < prefix[whole] ? -1 : 1;
}

// Counts instead of branching, since the processor could not predict the branches.
[[gnu::always_inline]] inline unsigned TreeNode::heads_below(uint64_t head) const {
  constexpr unsigned kRun = kEntriesMax / 4;
  unsigned runs = 0;
#pragma GCC unroll 3
  for (unsigned run = 1; run < 4; ++run) runs += heads[run * kRun - 1] < head ? 1U : 0U;
  unsigned index = runs * kRun;
  const uint64_t* const last_run = &heads[index];
#pragma GCC unroll 7
  for (unsigned i = 0; i < kRun; ++i) index += last_run[i] < head ? 1U : 0U;
  return index;
}

[[gnu::always_inline]] inline TreeNode::Found TreeNode::search(const Probe& probe) const {
  if (const int order = compare_prefix(probe); order != 0) return {order < 0 ? 0U : count, false};
  const uint64_t head = probe.head(prefix_bytes);
  const unsigned index = heads_below(head);
  if (index == count || heads[index] != head) return {index, false};
  return search_equal_heads(index, probe.key());
}

}  // namespace kvorum::storage
