// PassSorter: visits any number of items in order, in bounded memory and without the disk. If the
// items do not fit, it lets their source offer all of them again. Each such *pass* keeps the
// smallest items that follow those of the pass before. The order does not depend on the size of the
// memory, so each member may choose its own.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/function_ref.h"

namespace kvorum::command {

class PassSorter {
 public:
  // Items are ordered by rank, then by the comparison, then as they were offered.
  struct Item {
    double rank = 0;
    std::string_view text = {};
    std::string_view note = {};  // whatever else the caller needs
  };
  using Compare = std::function<int(const Item& a, const Item& b)>;
  static int by_text(const Item& a, const Item& b) { return a.text.compare(b.text); }

  // Offers the same items in the same order at each call. False: nothing more is to be visited.
  using Offer = FunctionRef<void(const Item& item)>;
  using Source = FunctionRef<bool(bool first_pass, const Offer& offer)>;
  using Visit = FunctionRef<bool(const Item& item)>;

  // It holds `bytes_max` of items, and up to three more items of any size.
  explicit PassSorter(uint64_t bytes_max, Compare compare = nullptr)
      : bytes_max_(bytes_max), compare_(std::move(compare)) {}

  struct Section {
    uint64_t offset = 0;
    uint64_t count = 0;
  };
  static constexpr Section kAll{0, std::numeric_limits<uint64_t>::max()};
  // Visits a section of the order. False: the source or `visit` has ended that.
  bool for_each(const Source& source, Section section, const Visit& visit);

 private:
  struct Held {
    double rank = 0;
    uint64_t number = 0;  // in the order of offers
    size_t at = 0;        // of the packed text in `texts_`; the note follows
  };
  struct Bound {
    double rank = 0;
    uint64_t number = 0;
    std::string text;
    std::string note;
  };

  Item item_of(const Held& held) const;
  Bound bound_at(const Held& held) const;
  // Negative if `item` precedes the bound.
  int order_of(const Item& item, uint64_t number, const Bound& bound) const;
  bool precedes(const Held& a, const Held& b) const;
  void hold(const Item& item, uint64_t number, uint64_t wanted);
  void drop_largest();
  void sort();

  const uint64_t bytes_max_;
  const Compare compare_;
  std::vector<Held> held_;  // in the order of offers, until sort()
  std::string texts_;
  std::optional<Bound> floor_;    // the last item of the pass before
  std::optional<Bound> ceiling_;  // the first item that is left to the next pass
};

}  // namespace kvorum::command
