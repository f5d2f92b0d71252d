#include "state/memory/pass_sorter.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "state/collection/packed.h"

namespace kvorum::command {

PassSorter::Item PassSorter::item_of(const Held& held) const {
  PackedReader reader(std::string_view(texts_).substr(held.at));
  const std::string_view text = reader.next();
  return {held.rank, text, reader.next()};
}

PassSorter::Bound PassSorter::bound_at(const Held& held) const {
  const Item item = item_of(held);
  return {held.rank, held.number, std::string(item.text), std::string(item.note)};
}

int PassSorter::order_of(const Item& item, uint64_t number, const Bound& bound) const {
  if (item.rank != bound.rank) return item.rank < bound.rank ? -1 : 1;
  if (number == bound.number) return 0;
  const int order = compare_ ? compare_(item, {bound.rank, bound.text, bound.note}) : 0;
  if (order != 0) return order;
  return number < bound.number ? -1 : 1;
}

bool PassSorter::precedes(const Held& a, const Held& b) const {
  if (a.rank != b.rank) return a.rank < b.rank;
  const int order = compare_ ? compare_(item_of(a), item_of(b)) : 0;
  return order != 0 ? order < 0 : a.number < b.number;
}

void PassSorter::hold(const Item& item, uint64_t number, uint64_t wanted) {
  constexpr uint64_t kUnwantedMin = 1024;
  if (ceiling_ && order_of(item, number, *ceiling_) >= 0) return;
  if (floor_ && order_of(item, number, *floor_) <= 0) return;
  held_.push_back({item.rank, number, texts_.size()});
  append_packed(texts_, item.text);
  append_packed(texts_, item.note);
  if (held_.size() > kUnwantedMin && held_.size() / 2 > wanted) drop_largest();
  while (held_.size() > 1 && texts_.size() + held_.size() * sizeof(Held) > bytes_max_) {
    drop_largest();
  }
}

// Drops about a quarter of the items. At least one goes, and at least one stays.
void PassSorter::drop_largest() {
  constexpr size_t kSampleMax = 128;
  std::vector<Held> sample(std::min(held_.size(), kSampleMax));
  for (size_t i = 0; i < sample.size(); ++i) sample[i] = held_[i * held_.size() / sample.size()];
  std::stable_sort(sample.begin(), sample.end(),
                   [this](const Held& a, const Held& b) { return precedes(a, b); });
  ceiling_ = bound_at(sample[sample.size() * 3 / 4]);
  size_t kept = 0;
  size_t kept_bytes = 0;
  for (size_t i = 0; i < held_.size(); ++i) {
    const Held held = held_[i];
    if (order_of(item_of(held), held.number, *ceiling_) >= 0) continue;
    const size_t bytes = (i + 1 < held_.size() ? held_[i + 1].at : texts_.size()) - held.at;
    std::memmove(texts_.data() + kept_bytes, texts_.data() + held.at, bytes);
    held_[kept++] = {held.rank, held.number, std::exchange(kept_bytes, kept_bytes + bytes)};
  }
  held_.resize(kept);
  texts_.resize(kept_bytes);
}

// Sources often offer a few runs that are in order. Unlike std::sort, merging also stays within its
// range if comparisons contradict each other, as they may once the transaction reads nothing.
void PassSorter::sort() {
  constexpr int kMergedRunsMax = 4;
  const auto less = [this](const Held& a, const Held& b) { return precedes(a, b); };
  auto sorted = std::is_sorted_until(held_.begin(), held_.end(), less);
  for (int runs = 1; sorted != held_.end(); ++runs) {
    if (runs == kMergedRunsMax) return std::stable_sort(held_.begin(), held_.end(), less);
    const auto next = std::is_sorted_until(sorted, held_.end(), less);
    std::inplace_merge(held_.begin(), std::exchange(sorted, next), next, less);
  }
}

bool PassSorter::for_each(const Source& source, Section section, const Visit& visit) {
  floor_.reset();
  for (bool first_pass = true;; first_pass = false) {
    held_.clear();
    texts_.clear();
    ceiling_.reset();
    const uint64_t wanted = section.offset + std::min(section.count, kAll.count - section.offset);
    uint64_t offers = 0;
    if (!source(first_pass, [&](const Item& item) { hold(item, offers++, wanted); })) return false;
    sort();
    for (const Held& held : held_) {
      if (section.count == 0) break;
      if (section.offset > 0) {
        --section.offset;
        continue;
      }
      --section.count;
      if (!visit(item_of(held))) return false;
    }
    if (!ceiling_ || section.count == 0 || held_.empty()) return true;
    floor_ = bound_at(held_.back());
  }
}

}  // namespace kvorum::command
