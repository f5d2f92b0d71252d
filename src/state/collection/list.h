// List: the value of a list key. The elements at its two ends are in the key's row, so most pushes
// and pops change only this row. The other elements of a large list are in blocks between them.
// When an end is full, it becomes a block; when it is empty, a pop takes the next block.
//
//   content = elements:u8 packed                           see stored.h
//   rest    = longest:varint first:u64be last:u64be left:end right:end
//   end     = elements:u8 bytes:varint packed              first, last: see EndLabels
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "state/collection/bulk_change.h"
#include "state/collection/edit.h"
#include "state/collection/list_blocks.h"

namespace kvorum::command {

class List {
 public:
  // For reads. `stored` is the value of the key's row; empty for a key that does not exist.
  List(Keyspace& keys, std::string_view stored);
  uint64_t count() const;
  // What the beginning of `stored` tells.
  struct Summary {
    uint64_t count = 0;
    uint64_t longest = 0;  // no element has more bytes
    // The maximum size of a reply with so many elements.
    uint64_t bytes_max(uint64_t elements) const;
  };
  static Summary summary_of(std::string_view stored);

  using Visit = FunctionRef<bool(uint64_t index, std::string_view element)>;
  // Elements from the one at `start` on, until `visit` returns false.
  void for_each(uint64_t start, const Visit& visit);
  // All elements from the last to the first, until `visit` returns false.
  void for_each_back(const Visit& visit);
  // The first or the last element. There must be one.
  std::string at_end(Side side);

  // The outermost elements at one side that fit into a reply of `bytes_max`, but at least one and
  // at most `elements_max`.
  struct Outermost {
    uint64_t elements = 0;
    uint64_t reply_bytes = 0;
  };
  Outermost outermost_within(Side side, uint64_t elements_max, uint64_t bytes_max);

  // Adds an element, but tells of no change.
  void add(Side side, std::string_view value);
  // What the key's row must hold.
  std::string stored() const;

 protected:
  // Elements that are stored together.
  struct Part {
    uint64_t first = 0;      // the index of the first of them
    ListRun* end = nullptr;  // null if this is a block
    ListBlocks::Block block;
  };
  using VisitPart = FunctionRef<bool(const Part& part)>;
  // `visit` may change the part that it is given.
  void for_each_part(uint64_t start, const VisitPart& visit);
  void for_each_part_back(const VisitPart& visit);
  ListRun& end(Side side) { return ends_[static_cast<size_t>(side)]; }
  size_t end_bytes() const;
  void settle(std::string_view value);

  Keyspace& keys_;
  std::array<ListRun, 2> ends_;
  std::optional<ListBlocks> blocks_;  // only of a large list
  uint64_t longest_ = 0;              // only of a large list: no element has more bytes
};

// For writes. Tells of each change. Call finish() at the end.
class ListEdit : public List {
 public:
  ListEdit(Keyspace& keys, std::string_view key, const std::optional<storage::Record>& record);

  void push(Side side, std::string_view value);
  // Removes so many elements, which must exist. `visit` must not use the keyspace.
  void pop(Side side, uint64_t count, const FunctionRef<void(std::string_view element)>& visit);
  // There must be an element at `index`.
  void set(uint64_t index, std::string_view value);
  // The new element gets this index, which is at most count().
  void insert(uint64_t index, std::string_view value);
  // Removes elements that equal `value`, the first ones as seen from a side, unless it is too much
  // for `change`. Returns how many.
  uint64_t remove(std::string_view value, uint64_t most, Side from, BulkChange& change);
  // Removes all elements but `kept` ones from `start` on. These must exist. False: it exceeds
  // SizeLimits::trimmed_blocks_max, and nothing has changed.
  [[nodiscard]] bool trim(uint64_t start, uint64_t kept);

  void finish();

 private:
  ListRun& outermost(Side side);
  using Change = FunctionRef<void(ListRun& run, size_t at)>;
  void change(uint64_t index, const Change& change);
  bool drop_around(uint64_t start, uint64_t kept);
  void drop(Side side, uint64_t count);
  bool rebuild(uint64_t start, uint64_t kept);

  CollectionEdit edit_;
};

}  // namespace kvorum::command
