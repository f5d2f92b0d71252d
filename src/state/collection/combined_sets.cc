#include "state/collection/combined_sets.h"

#include <algorithm>
#include <numeric>

#include "state/collection/sort_key.h"

namespace kvorum::command {

std::vector<uint32_t> first_positions(std::span<const std::string_view> names) {
  std::vector<uint32_t> sorted(names.size());
  std::iota(sorted.begin(), sorted.end(), 0);
  std::stable_sort(sorted.begin(), sorted.end(),
                   [names](uint32_t a, uint32_t b) { return names[a] < names[b]; });
  std::vector<uint32_t> first(names.size());
  for (size_t i = 0; i < sorted.size(); ++i) {
    const bool repeats = i > 0 && names[sorted[i]] == names[sorted[i - 1]];
    first[sorted[i]] = repeats ? first[sorted[i - 1]] : sorted[i];
  }
  return first;
}

// The limit is a constant, because what a script pays for an unfinished merge depends on it.
uint32_t CombinedSets::add(size_t position, const std::optional<storage::Record>& record) {
  constexpr uint64_t kHeldBytesMax = 16 << 20;
  constexpr uint64_t kSetBytes = 512;
  constexpr uint64_t kMergedElementBytes = 32;
  Set& set = sets_.emplace_back(Set{.position = static_cast<uint32_t>(position)});
  if (!record) return size() - 1;
  Elements& elements = held_.emplace_back(keys_, record->value, kind_);
  set.count = elements.count();
  set.is_large = elements.is_large();
  all_keep_order_ &= elements.keeps_order();
  held_bytes_ += kSetBytes + 2 * record->value.size();
  if (!set.is_large) held_bytes_ += set.count * kMergedElementBytes;
  all_held_ = held_bytes_ <= kHeldBytesMax;
  if (all_held_) {
    elements.own();
    set.held = static_cast<uint32_t>(held_.size() - 1);
  } else {
    held_.pop_back();
  }
  return size() - 1;
}

void CombinedSets::with(uint32_t set, const FunctionRef<void(Elements& elements)>& use) {
  const Set& found = sets_[set];
  if (found.held != kNotHeld) return use(held_[found.held]);
  std::optional<storage::Record> record;
  if (found.count > 0) record = keys_.keys().stored(names_[found.position]);
  // If the view is lost, the key may have become anything.
  const bool is_set = record && (record->header.type == storage::ValueType::kSet ||
                                 record->header.type == storage::ValueType::kZset);
  Elements elements(keys_, is_set ? record->value : std::string_view(), kind_);
  if (elements.is_large() != found.is_large) return;
  elements.own();
  use(elements);
}

std::optional<double> CombinedSets::find(uint32_t set, const PlacedMember& member) {
  std::optional<double> score;
  if (count(set) == 0) return score;
  with(set, [&](Elements& elements) {
    if (const auto value = elements.find_placed(member)) score = score_in(*value);
  });
  return score;
}

void CombinedSets::for_each(uint32_t set, const Visit& visit) {
  if (count(set) == 0) return;
  with(set, [&visit](Elements& elements) {
    elements.for_each_placed([&visit](const PlacedMember& member, std::string_view value) {
      return visit(member, score_in(value));
    });
  });
}

double CombinedSets::score_in(std::string_view value) {
  return value.size() < kScoreBytes ? 1 : score_of(value);
}

}  // namespace kvorum::command
