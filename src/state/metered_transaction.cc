#include "state/metered_transaction.h"

#include "state/collection/due_work.h"

namespace kvorum::command {
namespace {

// So a write that changes the same rows again and again does not count for much more than it adds.
constexpr uint64_t kGuessedBytesMax = 64 << 20;
constexpr uint64_t kElementBytesAfterStopMax = 1 << 20;

}  // namespace

void MeteredTransaction::begin(storage::Transaction& inner, bool exact) {
  inner_ = &inner;
  exact_ = exact;
  guessed_bytes_ = 0;
  element_bytes_after_stop_ = 0;
  stopped_ = cut_ = erased_all_ = false;
  end_write();
}

void MeteredTransaction::begin_write() {
  in_write_ = true;
  counts_.added = counts_.freed = counts_.edits = 0;
  counts_.abandoned.clear();
}

void MeteredTransaction::end_write() {
  in_write_ = false;
  added_max_ = kUnlimited;
}

void MeteredTransaction::for_each(std::string_view prefix, const Visit& visit) {
  inner_->for_each(prefix, until_cut(visit));
}

void MeteredTransaction::for_each_from(std::string_view start, const Visit& visit) {
  inner_->for_each_from(start, until_cut(visit));
}

void MeteredTransaction::for_each_element(std::string_view start, const VisitElement& visit) {
  inner_->for_each_element(start, until_cut(visit));
}

void MeteredTransaction::for_each_element_back(std::string_view end, const VisitElement& visit) {
  inner_->for_each_element_back(end, until_cut(visit));
}

void MeteredTransaction::for_each_element_of(std::string_view prefix, std::string_view start,
                                             const VisitElement& visit) {
  inner_->for_each_element_of(prefix, start, until_cut(visit));
}

void MeteredTransaction::for_each_element_back_of(std::string_view prefix, std::string_view end,
                                                  const VisitElement& visit) {
  inner_->for_each_element_back_of(prefix, end, until_cut(visit));
}

bool MeteredTransaction::count_row(size_t key_bytes, size_t value_bytes,
                                   std::optional<size_t> old_value_bytes) {
  if (!old_value_bytes) {
    const uint64_t bytes = key_bytes + value_bytes + kRowOverheadBytes;
    counts_.added += bytes;
    if (!exact_) exact_ = (guessed_bytes_ += bytes) > kGuessedBytesMax;
  } else if (value_bytes > *old_value_bytes) {
    counts_.added += value_bytes - *old_value_bytes;
  } else {
    counts_.freed += *old_value_bytes - value_bytes;
  }
  stopped_ |= counts_.added > added_max_;
  return !cut_;
}

void MeteredTransaction::put(std::string_view key, const storage::KeyHeader& header,
                             std::string_view value) {
  const std::optional<storage::Record> old = looks_up() ? get(key) : std::nullopt;
  const bool renews = old && header.type == storage::ValueType::kString && header.deadline != 0 &&
                      old->header.deadline != 0 && value.size() <= old->value.size();
  counts_.edits += renews ? 0 : 1;
  // The index of creation has the key too.
  if (count_row(2 * key.size(), value.size(),
                old ? std::optional(old->value.size()) : std::nullopt)) {
    inner_->put(key, header, value);
  }
}

bool MeteredTransaction::erase(std::string_view key) {
  if (const std::optional<storage::Record> old = looks_up() ? get(key) : std::nullopt) {
    counts_.freed += key.size() + old->value.size();
  }
  return !cut_ && inner_->erase(key);
}

void MeteredTransaction::erase_all() {
  if (cut_) return;
  if (looks_up()) {
    inner_->for_each({}, [this](std::string_view key, const storage::Record& record) {
      counts_.freed += key.size() + record.value.size();
      return true;
    });
  }
  erased_all_ = true;
  inner_->erase_all();
}

bool MeteredTransaction::count_element(std::string_view key, std::string_view value) {
  ++counts_.edits;
  if (stopped_ && !removes_abandoned(key)) {
    element_bytes_after_stop_ += key.size() + value.size() + kRowOverheadBytes;
    cut_ = element_bytes_after_stop_ > kElementBytesAfterStopMax;
  }
  if (!looks_up()) return count_row(key.size(), value.size(), std::nullopt);
  const std::optional<std::string_view> old = element(key);
  if (!old && removes_abandoned(key)) counts_.abandoned.emplace_back(key, value);
  return count_row(key.size(), value.size(), old ? std::optional(old->size()) : std::nullopt);
}

void MeteredTransaction::put_element(std::string_view key, std::string_view value) {
  if (count_element(key, value)) inner_->put_element(key, value);
}

void MeteredTransaction::put_elements(std::span<const storage::ElementRow> ascending) {
  for (const storage::ElementRow& row : ascending) {
    if (!count_element(row.key, row.value)) return;
  }
  inner_->put_elements(ascending);
}

void MeteredTransaction::erase_element(std::string_view key) {
  if (const std::optional<std::string_view> old = looks_up() ? element(key) : std::nullopt) {
    counts_.freed += key.size() + old->size();
  }
  if (!cut_) inner_->erase_element(key);
}

void MeteredTransaction::erase_elements(std::string_view first, std::string_view last) {
  if (cut_) return;
  if (looks_up()) {
    inner_->for_each_element(first, [&](std::string_view key, std::string_view value) {
      if (key <= last) counts_.freed += key.size() + value.size();
      return key < last;
    });
  }
  inner_->erase_elements(first, last);
}

}  // namespace kvorum::command
