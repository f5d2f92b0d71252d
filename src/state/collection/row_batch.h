// RowBatch: changes many different rows of one table. The store is fastest in the order of keys,
// so the changes are held back and made in sorted portions of a few megabytes. The rows must not be
// read before flush().
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "state/collection/body.h"
#include "state/collection/packed.h"

namespace kvorum::command {

class RowBatch {
 public:
  enum class Action : uint8_t { kPut, kErase };
  RowBatch(char table, Action action) : table_(table), action_(action) {}

  // All calls are for the same body. Like Body::put() for `value`.
  void add(Body& body, std::string_view key, std::string_view value = {});
  void flush(Body& body);

 private:
  struct Row {
    uint64_t head = 0;  // the first bytes of the key, which decide most comparisons
    size_t at = 0;      // of the key in `texts_`; the value follows
  };
  void change(Body& body, std::string_view key, std::string_view value) const;

  const char table_;
  const Action action_;
  uint64_t added_ = 0;
  std::string texts_;
  std::vector<Row> rows_;
};

}  // namespace kvorum::command
