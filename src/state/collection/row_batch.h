// RowBatch: changes many different rows of one body. The store is fastest in the order of keys,
// so the changes are held back and made in sorted portions of a few megabytes. The rows must not be
// read before flush().
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "state/collection/body.h"

namespace kvorum::command {

class RowBatch {
 public:
  enum class Action : uint8_t { kPut, kErase };
  explicit RowBatch(Action action) : action_(action) {}

  // `row` is a result of Body::row_key(), always for the same body. Like Body::put() for `value`.
  void add(Body& body, std::string_view row, std::string_view value = {});
  void flush(Body& body);

 private:
  struct Row {
    uint64_t head = 0;  // the first bytes after the body's id, which decide most comparisons
    uint32_t at = 0;    // of the key in `texts_`; the value follows
    uint32_t key_bytes = 0;
    uint32_t value_bytes = 0;
  };
  storage::ElementRow text_of(const Row& row) const;
  bool precedes(const Row& a, const Row& b) const;
  void change(Body& body, std::string_view row, std::string_view value) const;

  const Action action_;
  uint64_t added_ = 0;
  bool ascending_ = true;  // all rows so far
  std::string texts_;      // only its beginning is used
  size_t text_bytes_ = 0;
  std::vector<Row> rows_;
};

}  // namespace kvorum::command
