#include "command/types/geo_store.h"

#include <utility>

#include "command/types/geo_common.h"
#include "state/collection/sort_key.h"
#include "state/memory/pass_sorter.h"
#include "state/memory/unpaid_reads.h"

namespace kvorum::command {
namespace {

// Finds the matches of a search any number of times. A script only pays for the first time.
class StoredMatches {
 public:
  StoredMatches(Keyspace& keys, SortedSet& set, const GeoSearch& search)
      : keys_(keys), set_(set), search_(search), filter_(search.area) {}

  // In the order of the cells, until `visit` returns false. `examines` is asked for each element.
  void walk(const FunctionRef<bool()>& examines, const SortedSet::Visit& visit) {
    std::optional<UnpaidReads> unpaid;
    if (std::exchange(paid_, true)) unpaid.emplace(keys_);
    uint64_t left = search_.any ? search_.count : kNoLimit;
    for (const GeoCell& cell : search_.area.cells()) {
      const SortedRange range{.begin = sort_key(cell.first_score()),
                              .end = sort_key(cell.end_score())};
      set_.for_each(range, [&](std::string_view member, double score) {
        if (!examines()) return false;
        if (!filter_.contains(position_of(score))) return true;
        left = visit(member, score) ? left - 1 : 0;
        return left > 0;
      });
      if (left == 0) return;
    }
  }

  // The elements of the result, with their new scores. Their order only matters for COUNT.
  void for_each(const SortedSet::Visit& visit) {
    const auto always = [] { return true; };
    if (search_.count == 0 || search_.any) {
      return walk(always, [&](std::string_view member, double score) {
        return visit(member, search_.store_distances ? distance_to(score) / search_.unit : score);
      });
    }
    const double sign = search_.sort == GeoSort::kFarthestFirst ? -1 : 1;
    const auto source = [&](bool, const PassSorter::Offer& offer) {
      walk(always, [&](std::string_view member, double score) {
        offer({sign * distance_to(score), member, score_bytes(score)});
        return true;
      });
      return true;
    };
    PassSorter(keys_.sort_bytes())
        .for_each(source, {.count = search_.count}, [&](const PassSorter::Item& item) {
          const double distance = sign * item.rank / search_.unit;
          return visit(item.text, search_.store_distances ? distance : score_of(item.note));
        });
  }

 private:
  double distance_to(double score) const {
    return distance_between(search_.area.center, position_of(score));
  }

  Keyspace& keys_;
  SortedSet& set_;
  const GeoSearch& search_;
  const AreaFilter filter_;
  bool paid_ = false;
};

}  // namespace

void store_matches(Keyspace& keys, SortedSet& set, const GeoSearch& search, uint64_t reads_each,
                   const EventKind& event, ReplyWriter& reply) {
  BulkChange change(keys, kSortedElementRows, kSortedElementBytes);
  StoredMatches matches(keys, set, search);
  if (change.limited()) {
    matches.walk([&] { return change.read(reads_each); },
                 [](std::string_view, double) { return true; });
  }
  const auto elements = [&matches](const SortedSet::Visit& visit) { matches.for_each(visit); };
  store_elements(keys, *search.store_at, elements, change, event, reply);
}

}  // namespace kvorum::command
