// SharedLists: a few lists that RESP clients push to, pop from and move between, and what became of
// each element. Elements only move to a list with a higher number, so each leaves a list only once.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "tests/sim/clients/workload.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class SharedLists {
 public:
  static constexpr size_t kLists = 3;

  SharedLists(World& world, std::string prefix) : world_(world), prefix_(std::move(prefix)) {}

  std::string key(size_t list) const { return prefix_ + std::to_string(list); }
  std::string new_element();

  void pushed(std::string_view element, Fate fate);
  void moved(std::string_view key, std::string_view element);
  void popped(std::string_view key, std::string_view element);
  // A pop may have taken an element that nobody has received.
  void pop_unknown() { ++unknown_pops_; }

  void check_final_state(const Workload::Ask& ask) const;

 private:
  struct Element {
    Fate fate = Fate::kOpen;
    size_t first_list = 0;  // it has left those before
    uint8_t left = 0;       // a bit for each list
    bool popped = false;
  };

  size_t number_of(std::string_view element) const;
  Element& take(std::string_view key, std::string_view element);

  World& world_;
  const std::string prefix_;
  std::vector<Element> elements_;
  uint64_t unknown_pops_ = 0;
};

}  // namespace kvorum::sim
