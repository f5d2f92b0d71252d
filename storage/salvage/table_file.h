// TableFile: reads one checkpoint of a table's file without the engine, which gives up for good at
// the first damaged page. It knows which ranges of keys it cannot read, and has all other rows.
// Immutable, so any thread may use it.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/salvage/losses.h"
#include "storage/store/store_folder.h"

namespace kvorum::storage {

class TableFile {
 public:
  struct Row {
    std::string key;
    std::string value;
  };
  struct Block {
    uint64_t offset = 0;
    uint64_t bytes = 0;  // 0: there is none
    uint64_t checksum = 0;
  };

  // Reads every page once. `checkpoint` is the engine's address of one; empty: the table has no
  // rows. With `escaped`, the file has its keys as escape_key() returns them.
  TableFile(const std::string& path, std::string_view checkpoint, uint64_t unit_bytes,
            bool escaped);

  // In ascending order.
  const std::vector<KeyRange>& holes() const { return holes_; }

  // Leaves are numbered in the order of their keys. There is at least one.
  size_t leaves() const { return leaves_.size(); }
  size_t leaf_for(std::string_view key) const;
  // None for a leaf that is damaged. Ends the process if the damage is new.
  std::vector<Row> rows_of(size_t leaf) const;

 private:
  struct Leaf {
    std::string first;  // no key of it is lower, and every key of the previous one is
    Block block;
    bool damaged = false;
  };
  struct Page {
    bool is_leaf = false;
    std::vector<Row> rows;  // of an inner page: a child's address; empty if it was removed
  };

  std::optional<std::string> read_block(const Block& block) const;
  std::optional<std::string> read_overflow(std::string_view address) const;
  std::optional<Page> read_page(const Block& block) const;
  void add_leaves(const std::optional<Block>& block, const std::string& first, int depth);

  const std::string path_;
  const Descriptor file_;
  const uint64_t unit_bytes_;  // of addresses
  const bool escaped_;
  std::vector<Leaf> leaves_;
  std::vector<KeyRange> holes_;
};

}  // namespace kvorum::storage
