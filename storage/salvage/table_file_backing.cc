#include "storage/salvage/table_file_backing.h"

#include <algorithm>
#include <string>
#include <vector>

#include "storage/store/record_compression.h"

namespace kvorum::storage {
namespace {

using LeafRows = std::shared_ptr<const std::vector<TableFile::Row>>;

// The position of the first row at or after `key`.
size_t position_in(const LeafRows& rows, std::string_view key) {
  const auto found = std::ranges::lower_bound(
      *rows, key, {}, [](const TableFile::Row& row) { return std::string_view(row.key); });
  return static_cast<size_t>(found - rows->begin());
}

// Remembers the leaf that was read last.
class LeafCache {
 public:
  LeafCache(const TableFile& file, Table table) : file_(file), table_(table) {}

  const TableFile& file() const { return file_; }
  const LeafRows& rows_of(size_t leaf) {
    if (rows_ && leaf == leaf_) return rows_;
    std::vector<TableFile::Row> rows = file_.rows_of(leaf);
    for (std::string expanded; TableFile::Row & row : rows) {
      if (table_ == Table::kKeys) row.value = std::string(expand_record(row.value, expanded));
    }
    leaf_ = leaf;
    return rows_ = std::make_shared<const std::vector<TableFile::Row>>(std::move(rows));
  }

 private:
  const TableFile& file_;
  const Table table_;
  size_t leaf_ = 0;
  LeafRows rows_;
};

class TableFileCursor final : public BackingCursor {
 public:
  TableFileCursor(LeafCache& leaves, Direction direction, std::string_view bound)
      : leaves_(leaves), forward_(direction == Direction::kForward) {
    const bool from_end = !forward_ && bound.empty();
    leaf_ = from_end ? leaves.file().leaves() - 1 : leaves.file().leaf_for(bound);
    rows_ = leaves.rows_of(leaf_);
    gap_ = from_end ? rows_->size() : position_in(rows_, bound);
    pass_leaves();
  }

  bool valid() const override { return forward_ ? gap_ < rows_->size() : gap_ > 0; }
  std::string_view key() const override { return row().key; }
  std::string_view value() const override { return row().value; }
  void advance() override {
    forward_ ? ++gap_ : --gap_;
    pass_leaves();
  }

 private:
  const TableFile::Row& row() const { return (*rows_)[forward_ ? gap_ : gap_ - 1]; }
  void pass_leaves() {
    while (!valid() && leaf_ != (forward_ ? leaves_.file().leaves() - 1 : 0)) {
      rows_ = leaves_.rows_of(forward_ ? ++leaf_ : --leaf_);
      gap_ = forward_ ? 0 : rows_->size();
    }
  }

  LeafCache& leaves_;
  const bool forward_;
  size_t leaf_ = 0;
  LeafRows rows_;
  size_t gap_ = 0;  // the cursor's row is the next one from this gap between two rows
};

class TableFileReader final : public BackingReader {
 public:
  explicit TableFileReader(std::span<const std::unique_ptr<const TableFile>> tables) {
    for (const auto& file : tables) leaves_.emplace_back(*file, static_cast<Table>(leaves_.size()));
  }

  void begin() override {}
  void end() override {}
  bool renewed() const override { return false; }
  bool in_the_way() const override { return false; }

  std::optional<std::string_view> find(Table table, std::string_view key) override {
    LeafCache& leaves = leaves_[static_cast<size_t>(table)];
    found_ = leaves.rows_of(leaves.file().leaf_for(key));
    const size_t at = position_in(found_, key);
    if (at == found_->size() || (*found_)[at].key != key) return std::nullopt;
    return (*found_)[at].value;
  }
  std::unique_ptr<BackingCursor> walk(Table table, Direction direction,
                                      std::string_view bound) override {
    return std::make_unique<TableFileCursor>(leaves_[static_cast<size_t>(table)], direction, bound);
  }
  std::optional<std::string> random_key() override { return std::nullopt; }

 private:
  std::vector<LeafCache> leaves_;
  LeafRows found_;  // holds the value that find() has returned
};

}  // namespace

std::unique_ptr<BackingReader> new_table_file_reader(
    std::span<const std::unique_ptr<const TableFile>> tables) {
  return std::make_unique<TableFileReader>(tables);
}

}  // namespace kvorum::storage
