#include "state/collection/merge.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "state/collection/packed.h"

namespace kvorum::command {
namespace {

// Copies of elements.
class PlacedElements {
 public:
  struct Entry {
    uint64_t place = 0;
    size_t source = 0;
    size_t at = 0;  // of the member in `texts_`; the value follows
  };

  void add(uint64_t place, size_t source, std::string_view member, std::string_view value) {
    entries_.push_back({place, source, texts_.size()});
    append_packed(texts_, member);
    append_packed(texts_, value);
  }
  void clear() {
    entries_.clear();
    texts_.clear();
  }
  // Each large source has added a run that is in order.
  void sort() {
    constexpr int kMergedRunsMax = 4;
    const auto precedes = [this](const Entry& a, const Entry& b) {
      if (a.place != b.place) return a.place < b.place;
      const int order = member(a).compare(member(b));
      return order != 0 ? order < 0 : a.source < b.source;
    };
    auto sorted = std::is_sorted_until(entries_.begin(), entries_.end(), precedes);
    for (int runs = 1; sorted != entries_.end(); ++runs) {
      if (runs == kMergedRunsMax) return std::sort(entries_.begin(), entries_.end(), precedes);
      const auto next = std::is_sorted_until(sorted, entries_.end(), precedes);
      std::inplace_merge(entries_.begin(), std::exchange(sorted, next), next, precedes);
    }
  }
  const std::vector<Entry>& entries() const { return entries_; }
  std::string_view member(const Entry& entry) const { return packed_at(texts_, entry.at); }
  std::string_view value(const Entry& entry) const {
    PackedReader reader(std::string_view(texts_).substr(entry.at));
    reader.next();
    return reader.next();
  }

  // False: `visit` wants no more.
  bool visit_members(const VisitMerged& visit) {
    sort();
    std::vector<Occurrence> found;
    for (size_t i = 0; i < entries_.size();) {
      const std::string_view current = member(entries_[i]);
      const uint64_t place = entries_[i].place;
      found.clear();
      do {
        found.push_back({entries_[i].source, value(entries_[i])});
      } while (++i < entries_.size() && entries_[i].place == place &&
               member(entries_[i]) == current);
      if (!visit({current, place}, found)) return false;
    }
    return true;
  }

 private:
  std::vector<Entry> entries_;
  std::string texts_;
};

}  // namespace

// Places are hashes, so equal ranges of them have about as many elements.
void for_each_merged(std::span<Elements* const> sources, const VisitMerged& visit) {
  constexpr uint64_t kWindowElements = 1024;
  constexpr uint64_t kElementsPerSearch = 64;
  PlacedElements small;
  std::vector<size_t> large;
  uint64_t in_large = 0;
  for (size_t i = 0; i < sources.size(); ++i) {
    if (sources[i]->is_large()) {
      large.push_back(i);
      in_large += sources[i]->count();
      continue;
    }
    sources[i]->for_each([&](std::string_view member, std::string_view value) {
      small.add(place_of_member(member), i, member, value);
      return true;
    });
  }
  if (large.empty()) {
    small.visit_members(visit);
    return;
  }
  small.sort();
  auto next_small = small.entries().begin();
  const uint64_t windows = 1 + in_large / (kWindowElements + kElementsPerSearch * large.size());
  const uint64_t width = kMemberPlaces / windows + 1;
  PlacedElements window;
  for (uint64_t first = 0; first < kMemberPlaces; first += width) {
    window.clear();
    for (; next_small != small.entries().end() && next_small->place < first + width; ++next_small) {
      window.add(next_small->place, next_small->source, small.member(*next_small),
                 small.value(*next_small));
    }
    for (const size_t i : large) {
      sources[i]->for_each_between(
          first, first + width,
          [&](uint64_t place, std::string_view member, std::string_view value) {
            window.add(place, i, member, value);
          });
    }
    if (!window.visit_members(visit)) return;
  }
}

bool is_merging_faster(std::span<Elements* const> sources) {
  uint64_t elements = 0;
  for (const Elements* source : sources) elements += source->count();
  return sources.front()->count() * (sources.size() - 1) > elements;
}

}  // namespace kvorum::command
