// ListBlocks: the elements of a large list between its ends (list.h). Each row is a block of
// consecutive elements, and its key is a label: a number that only serves the order. A block that
// is added between two others gets a label between theirs.
//
//   body = 'b' label:u64be -> elements:varint packed
//        | 'g' … | 'h' …                                see Ranks
//
// A list whose first block came before feature level 7 has no groups of groups ('h').
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "state/collection/body.h"
#include "state/collection/ranks.h"

namespace kvorum::command {

// A block has at most this many elements and packed bytes, or a single larger element.
inline constexpr uint64_t kBlockElementsMax = 128;
inline constexpr size_t kBlockBytesMax = 1024;

enum class Side : uint8_t { kLeft, kRight };

constexpr Side opposite(Side side) {
  return side == Side::kLeft ? Side::kRight : Side::kLeft;
}

// Consecutive elements of a list.
struct ListRun {
  uint64_t elements = 0;
  std::string packed;
};

// The labels of the first and the last block. They are known because a search for them would have
// to skip the blocks that were removed before them, one by one. If there are no blocks, the next
// one is put near these labels.
struct EndLabels {
  uint64_t first = uint64_t{1} << 63;
  uint64_t last = first;
};

class ListBlocks {
 public:
  // The distance between the labels of blocks that are added at an end. At 100,000 blocks per
  // second, the labels suffice for 44 years.
  static constexpr uint64_t kGap = 1 << 16;

  ListBlocks(Keyspace& keys, EventId body, const EndLabels& labels, uint64_t elements,
             uint64_t gap = kGap)
      : body_(keys, body),
        labels_(labels),
        elements_(elements),
        gap_(gap),
        was_empty_(elements == 0) {}

  EventId body() const { return body_.id(); }
  const EndLabels& labels() const { return labels_; }
  uint64_t elements() const { return elements_; }

  // Adds elements at an end, in several blocks if one is not enough.
  void push(Side side, const ListRun& run);
  // Removes the block at an end and returns its elements. There are none if the view is lost.
  ListRun take(Side side);
  // Removes blocks at an end that have at most this many elements together. Returns how many they
  // had.
  uint64_t drop(Side side, uint64_t elements_max);
  // How many blocks drop() would remove, but at most `blocks_max`.
  uint64_t blocks_within(Side side, uint64_t elements_max, uint64_t blocks_max);
  // Adds blocks if there are none. Each run must fit into one.
  void fill(const std::vector<ListRun>& runs);

  struct Block {
    uint64_t label = 0;
    uint64_t elements = 0;
    std::string_view packed;
  };
  // `visit` may read other rows, and may replace the block that it is given.
  using Visit = FunctionRef<bool(const Block& block)>;
  // Blocks from the one with this label on, until `visit` returns false. It must exist.
  void for_each(uint64_t label, Side toward, const Visit& visit);

  std::optional<Block> find(uint64_t label);
  struct Position {
    uint64_t label = 0;
    uint64_t offset = 0;  // of the element in its block
  };
  // The position of an element. nullopt if the view is lost.
  std::optional<Position> at(uint64_t index);
  // Stores `run` in place of a block that had so many elements: in several blocks if one is not
  // enough, and in none if it is empty.
  void replace(uint64_t label, uint64_t elements, const ListRun& run);
  // Blocks that had so many elements, and have fewer now or none. For many blocks, this is much
  // faster than replace().
  struct Reduced {
    uint64_t label = 0;
    uint64_t elements = 0;
    ListRun rest;
  };
  void reduce(const std::vector<Reduced>& blocks);
  // How many of these are worth holding in memory.
  static constexpr size_t kReducedMax = 4096;

 private:
  void drop_range(Side side, uint64_t elements_max);
  void for_each_within(Side side, uint64_t elements_max, const Visit& visit);
  Ranks ranks(uint64_t elements_usual);
  // `elements_before`: how many the block had; 0 if it is new.
  void put(uint64_t label, const ListRun& run, uint64_t elements_before);
  void erase(uint64_t label, uint64_t elements);
  // The next block towards a side; the same one if there is none.
  uint64_t neighbour(uint64_t label, Side toward);
  uint64_t free_label_after(uint64_t label);
  // The block at labels[i] gets the label base + (i + 1) * step.
  void spread(const std::vector<uint64_t>& labels, uint64_t base, uint64_t step);
  uint64_t& end(Side side) { return side == Side::kLeft ? labels_.first : labels_.last; }

  Body body_;
  EndLabels labels_;
  uint64_t elements_;
  const uint64_t gap_;
  const bool was_empty_;
  std::optional<bool> has_upper_groups_;  // found out at the first use
};

}  // namespace kvorum::command
