// Sorter: the elements that a call of SORT selects, in their order. It reads the collection several
// times instead of holding it. A script pays for each element and weight once.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "command/types/sort_options.h"
#include "state/memory/pass_sorter.h"

namespace kvorum::command {

class Sorter {
 public:
  // See PassSorter about `bytes_max`.
  Sorter(Keyspace& keys, const SortOptions& options, uint64_t bytes_max, ReplyWriter& reply)
      : keys_(keys), options_(options), bytes_max_(bytes_max), reply_(reply) {}

  // Gets the size of each element and weight once. Returns false if the sort would take too long.
  using MayRead = std::function<bool(uint64_t bytes)>;
  // False: an error reply was written, or it takes too long.
  bool load(std::string_view key, MayRead may_read);
  // How many elements are selected.
  uint64_t count() const { return section_.count; }

  // Calls `begin` once all weights have turned out to be valid, and then visits the selected
  // elements. Both may write rows, but must not change what the call reads. False: one of them has
  // returned false, an error reply was written, or it takes too long.
  using Visit = FunctionRef<bool(std::string_view element)>;
  bool for_each(const FunctionRef<bool()>& begin, const Visit& visit);

 private:
  enum class Order : uint8_t { kStored, kNumbers, kElements, kWeights };

  PassSorter::Section section_of(uint64_t elements) const;
  void walk(const Visit& visit);
  void walk_list(const Visit& visit);
  bool visit_unsorted(const Visit& visit);
  bool offer_all(const PassSorter::Offer& offer);
  bool weigh(std::string_view element, PassSorter::Item& item);
  int compare(const PassSorter::Item& a, const PassSorter::Item& b);

  Keyspace& keys_;
  const SortOptions& options_;
  const uint64_t bytes_max_;
  ReplyWriter& reply_;
  MayRead may_read_;
  ValueType type_ = ValueType::kList;
  std::string stored_;  // the value of the key's row
  Order order_ = Order::kStored;
  PassSorter::Section section_;
  bool weighed_ = false;  // all weights were read once
  bool are_numbers_ = true;
  std::string weight_;  // of the current element
  std::string buffer_;
};

}  // namespace kvorum::command
