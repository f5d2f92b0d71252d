#include "state/collection/row_batch.h"

#include <algorithm>

#include "base/short_bytes.h"

namespace kvorum::command {

void RowBatch::add(Body& body, std::string_view key, std::string_view value) {
  constexpr uint64_t kUnsortedRows = 16;  // most commands change no more
  constexpr size_t kPortionBytes = 8 << 20;
  if (++added_ <= kUnsortedRows || key.size() + value.size() > kPortionBytes) {
    return change(body, key, value);
  }
  rows_.push_back({leading_word(key), texts_.size()});
  append_packed(texts_, key);
  append_packed(texts_, value);
  if (texts_.size() + rows_.size() * sizeof(Row) > kPortionBytes) flush(body);
}

void RowBatch::flush(Body& body) {
  const auto precedes = [this](const Row& a, const Row& b) {
    return a.head != b.head ? a.head < b.head : packed_at(texts_, a.at) < packed_at(texts_, b.at);
  };
  if (!std::is_sorted(rows_.begin(), rows_.end(), precedes)) {
    std::sort(rows_.begin(), rows_.end(), precedes);
  }
  constexpr size_t kRowsAhead = 8;
  for (size_t i = 0; i < rows_.size(); ++i) {
    if (i + kRowsAhead < rows_.size()) __builtin_prefetch(&texts_[rows_[i + kRowsAhead].at]);
    PackedReader reader(std::string_view(texts_).substr(rows_[i].at));
    const std::string_view key = reader.next();
    change(body, key, reader.next());
  }
  rows_.clear();
  texts_.clear();
}

void RowBatch::change(Body& body, std::string_view key, std::string_view value) const {
  action_ == Action::kPut ? body.put(table_, key, value) : body.erase(table_, key);
}

}  // namespace kvorum::command
