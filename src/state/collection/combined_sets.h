// CombinedSets: the sets or sorted sets that one command reads together. A command may name
// millions of keys, so only the first few megabytes of them are held. The others are read again
// when they are needed, and so they must not change meanwhile.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "base/function_ref.h"
#include "state/collection/elements.h"

namespace kvorum::command {

// For each name, the position of the first one that equals it.
std::vector<uint32_t> first_positions(std::span<const std::string_view> names);

class CombinedSets {
 public:
  CombinedSets(Keyspace& keys, std::span<const std::string_view> names, Elements::Kind kind)
      : keys_(keys), names_(names), kind_(kind) {}

  // Adds the set whose name is at this position, and returns its number. `record` is what the
  // keyspace has just returned for the name.
  uint32_t add(size_t position, const std::optional<storage::Record>& record);
  // The command names the set once more.
  void repeat(uint32_t set) { ++sets_[set].mentions; }

  Keyspace& keys() const { return keys_; }
  uint32_t size() const { return static_cast<uint32_t>(sets_.size()); }
  uint64_t count(uint32_t set) const { return sets_[set].count; }
  uint32_t mentions(uint32_t set) const { return sets_[set].mentions; }
  bool is_large(uint32_t set) const { return sets_[set].is_large; }
  bool all_keep_order() const { return all_keep_order_; }
  // If so, there is also room for a copy of the elements of all small sets.
  bool all_held() const { return all_held_; }

  // Calls `use` with the elements of a set, which are only valid during the call.
  void with(uint32_t set, const FunctionRef<void(Elements& elements)>& use);
  // The member's score, which is 1 in a set.
  std::optional<double> find(uint32_t set, const PlacedMember& member);
  // Until `visit` returns false. See Elements::for_each_placed().
  using Visit = FunctionRef<bool(const PlacedMember& member, double score)>;
  void for_each(uint32_t set, const Visit& visit);

  static double score_in(std::string_view value);

 private:
  static constexpr uint32_t kNotHeld = UINT32_MAX;
  struct Set {
    uint64_t count = 0;
    uint32_t position = 0;     // of its name
    uint32_t held = kNotHeld;  // its index in `held_`
    uint32_t mentions = 1;
    bool is_large = false;
  };

  Keyspace& keys_;
  const std::span<const std::string_view> names_;
  const Elements::Kind kind_;
  std::deque<Set> sets_;
  std::deque<Elements> held_;  // a deque, because elements must not be moved
  uint64_t held_bytes_ = 0;
  bool all_keep_order_ = true;
  bool all_held_ = true;
};

}  // namespace kvorum::command
