#include "state/collection/row_batch.h"

#include <algorithm>
#include <array>
#include <span>

#include "base/short_bytes.h"

namespace kvorum::command {

storage::ElementRow RowBatch::text_of(const Row& row) const {
  const char* const key = texts_.data() + row.at;
  return {{key, row.key_bytes}, {key + row.key_bytes, row.value_bytes}};
}

bool RowBatch::precedes(const Row& a, const Row& b) const {
  return a.head != b.head ? a.head < b.head : compare_bytes(text_of(a).key, text_of(b).key) < 0;
}

void RowBatch::add(Body& body, std::string_view row, std::string_view value) {
  constexpr uint64_t kUnsortedRows = 16;  // most commands change no more
  constexpr size_t kPortionBytes = 8 << 20;
  // Rows that come in order need not wait for others, so they stay in the processor's cache.
  constexpr size_t kAscendingPortionBytes = 16 << 10;
  const size_t bytes = row.size() + value.size();
  if (++added_ <= kUnsortedRows || bytes > kPortionBytes) return change(body, row, value);
  if (text_bytes_ + bytes > texts_.size()) texts_.resize(2 * text_bytes_ + bytes);
  copy_bytes(value, copy_bytes(row, texts_.data() + text_bytes_));
  const Row added{leading_word(body.after_id(row)), static_cast<uint32_t>(text_bytes_),
                  static_cast<uint32_t>(row.size()), static_cast<uint32_t>(value.size())};
  text_bytes_ += bytes;
  ascending_ = ascending_ && (rows_.empty() || precedes(rows_.back(), added));
  rows_.push_back(added);
  const bool streams = ascending_ && rows_.size() > kUnsortedRows;
  if (text_bytes_ + rows_.size() * sizeof(Row) > (streams ? kAscendingPortionBytes : kPortionBytes))
    flush(body);
}

void RowBatch::flush(Body& body) {
  if (rows_.empty()) return;
  if (!ascending_) {
    std::ranges::sort(rows_, [this](const Row& a, const Row& b) { return precedes(a, b); });
  }
  constexpr size_t kRowsAtOnce = 112;
  std::array<storage::ElementRow, kRowsAtOnce> texts;
  for (std::span<const Row> left = rows_; !left.empty();) {
    const auto some = std::span(texts).first(std::min(texts.size(), left.size()));
    for (size_t i = 0; i < some.size(); ++i) {
      some[i] = text_of(left[i]);
      __builtin_prefetch(some[i].key.data());
    }
    left = left.subspan(some.size());
    if (action_ == Action::kPut) {
      body.keys().put_elements(some);
    } else {
      for (const storage::ElementRow& row : some) body.keys().erase_element(row.key);
    }
  }
  rows_.clear();
  text_bytes_ = 0;
}

void RowBatch::change(Body& body, std::string_view row, std::string_view value) const {
  action_ == Action::kPut ? body.keys().put_element(row, value) : body.keys().erase_element(row);
}

}  // namespace kvorum::command
