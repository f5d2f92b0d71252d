#include "state/collection/merge.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <vector>

#include "state/collection/packed.h"
#include "state/memory/pass_sorter.h"
#include "state/memory/unpaid_reads.h"

namespace kvorum::command {
namespace {

// Places are hashes, so equal ranges of them, the *windows*, have about as many elements. A double
// holds every place exactly.
class Merge {
 public:
  Merge(CombinedSets& sets, const VisitMerged& visit)
      : sets_(sets), visit_(visit), sorter_(sets.keys().sort_bytes(), PassSorter::by_text) {
    constexpr uint64_t kWindowElements = 1024;
    constexpr uint64_t kElementsPerSearch = 64;
    uint64_t elements = 0;
    uint64_t searches = 0;
    for (uint32_t set = 0; set < sets.size(); ++set) {
      if (!sets.is_large(set)) continue;
      large_.push_back(set);
      elements += sets.count(set) * sets.mentions(set);
      searches += sets.mentions(set);
    }
    const uint64_t windows = 1 + elements / (kWindowElements + kElementsPerSearch * searches);
    width_ = kMemberPlaces / windows + 1;
  }

  void run() {
    if (width_ > kMemberPlaces) {
      merge_at_once(true);
      return;
    }
    if (!sets_.all_held()) {
      // A script pays for the windows that the visit has reached, as it does below.
      const uint64_t end = merge_at_once(false) ? kMemberPlaces : place_ + 1;
      for (uint64_t first = 0; first < end; first += width_) {
        offer_large(first, true, [](const PassSorter::Item&) {});
      }
      return;
    }
    for_each_small([this](const PlacedMember& member, const Occurrence& found) {
      small_.push_back({member.place(), found, small_members_.add(member.name)});
    });
    std::ranges::sort(small_, {}, &Small::place);
    for (uint64_t first = 0; first < kMemberPlaces; first += width_) {
      if (!merge_window(first)) return;
    }
  }

 private:
  struct Small {
    uint64_t place = 0;
    Occurrence found;
    size_t member_at = 0;
  };

  static void offer_to(const PassSorter::Offer& offer, const PlacedMember& member,
                       const Occurrence& found) {
    offer({static_cast<double>(member.place()),
           member.name,
           {reinterpret_cast<const char*>(&found), sizeof(found)}});
  }

  void for_each_small(const FunctionRef<void(const PlacedMember&, const Occurrence&)>& visit) {
    for (uint32_t set = 0; set < sets_.size(); ++set) {
      if (sets_.is_large(set) || sets_.count(set) == 0) continue;
      sets_.with(set, [&](Elements& elements) {
        elements.for_each([&](std::string_view member, std::string_view value) {
          visit({member}, {set, CombinedSets::score_in(value)});
          return true;
        });
      });
    }
  }

  void offer_large(uint64_t first, bool paid, const PassSorter::Offer& offer) {
    for (const uint32_t set : large_) {
      UnpaidReads reads(sets_.keys());
      sets_.with(set, [&](Elements& elements) {
        elements.for_each_between(
            first, first + width_,
            [&](uint64_t place, std::string_view member, std::string_view value) {
              offer_to(offer, {member, place}, {set, CombinedSets::score_in(value)});
            });
      });
      if (paid) reads.pay(sets_.mentions(set));
    }
  }

  // Without a copy of the small sets, each window would have to read all of them.
  bool merge_at_once(bool paid) {
    return merge([&](bool first_pass, const PassSorter::Offer& offer) {
      for_each_small([&offer](const PlacedMember& member, const Occurrence& found) {
        offer_to(offer, member, found);
      });
      for (uint64_t first = 0; first < kMemberPlaces; first += width_) {
        offer_large(first, paid && first_pass, offer);
      }
      return true;
    });
  }

  bool merge_window(uint64_t first) {
    const auto begin = std::ranges::lower_bound(small_, first, {}, &Small::place);
    return merge([&](bool first_pass, const PassSorter::Offer& offer) {
      for (auto each = begin; each != small_.end() && each->place < first + width_; ++each) {
        offer_to(offer, {small_members_.at(each->member_at), each->place}, each->found);
      }
      offer_large(first, first_pass, offer);
      return true;
    });
  }

  // False: `visit_` wants no more.
  bool merge(const PassSorter::Source& source) {
    const auto collect = [this](const PassSorter::Item& item) {
      const auto place = static_cast<uint64_t>(item.rank);
      if (found_.empty() || place != place_ || item.text != member_) {
        if (!visit_collected()) return false;
        place_ = place;
        member_ = item.text;
      }
      std::memcpy(static_cast<void*>(&found_.emplace_back()), item.note.data(), sizeof(Occurrence));
      return true;
    };
    return sorter_.for_each(source, PassSorter::kAll, collect) && visit_collected();
  }

  bool visit_collected() {
    const bool more = found_.empty() || visit_({member_, place_}, found_);
    found_.clear();
    return more;
  }

  CombinedSets& sets_;
  const VisitMerged& visit_;
  PassSorter sorter_;
  std::vector<uint32_t> large_;
  uint64_t width_ = 0;        // of a window
  std::vector<Small> small_;  // the elements of all small sets, by place
  PackedStrings small_members_;
  // The member whose occurrences are being collected.
  std::string member_;
  uint64_t place_ = 0;
  std::vector<Occurrence> found_;
};

}  // namespace

void for_each_merged(CombinedSets& sets, const VisitMerged& visit) {
  Merge(sets, visit).run();
}

bool is_merging_faster(const CombinedSets& sets) {
  uint64_t elements = 0;
  uint64_t mentions = 0;
  for (uint32_t set = 0; set < sets.size(); ++set) {
    elements += sets.count(set) * sets.mentions(set);
    mentions += sets.mentions(set);
  }
  return sets.count(0) * (mentions - 1) > elements;
}

}  // namespace kvorum::command
