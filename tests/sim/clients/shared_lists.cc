#include "tests/sim/clients/shared_lists.h"

#include <optional>
#include <utility>

#include "resp/decimal.h"

namespace kvorum::sim {

std::string SharedLists::new_element() {
  elements_.emplace_back();
  return std::to_string(elements_.size() - 1);
}

size_t SharedLists::number_of(std::string_view element) const {
  const auto number = static_cast<size_t>(resp::parse_integer(element).value_or(-1));
  if (number >= elements_.size() || elements_[number].fate == Fate::kRefused) {
    world_.violated("element {} of {}* was never pushed", element, prefix_);
  }
  return number;
}

void SharedLists::pushed(std::string_view element, Fate fate) {
  Element& known = elements_[number_of(element)];
  if (fate == Fate::kRefused && known.left != 0) {
    world_.violated("element {} of {}* was delivered, but its push was refused", element, prefix_);
  }
  known.fate = fate;
}

SharedLists::Element& SharedLists::take(std::string_view key, std::string_view element) {
  Element& known = elements_[number_of(element)];
  const auto list = static_cast<size_t>(key.back() - '0');
  if ((known.left >> list & 1) != 0) world_.violated("element {} has left {} twice", element, key);
  known.left = static_cast<uint8_t>(known.left | 1 << list);
  known.first_list = std::max(known.first_list, list + 1);
  return known;
}

void SharedLists::moved(std::string_view key, std::string_view element) {
  take(key, element);
}

void SharedLists::popped(std::string_view key, std::string_view element) {
  if (std::exchange(take(key, element).popped, true)) {
    world_.violated("element {} of {}* was delivered twice", element, prefix_);
  }
}

void SharedLists::check_final_state(const Workload::Ask& ask) const {
  std::vector<bool> stored(elements_.size());
  for (size_t list = 0; list < kLists; ++list) {
    for (const std::string& element : ask({"LRANGE", key(list), "0", "-1"})) {
      const size_t number = number_of(element);
      if (stored[number] || elements_[number].popped || list < elements_[number].first_list) {
        world_.violated("{} has element {}, which is also elsewhere", key(list), element);
      }
      stored[number] = true;
    }
  }
  uint64_t missing = 0;
  for (size_t number = 0; number < elements_.size(); ++number) {
    const Element& element = elements_[number];
    const bool existed = element.fate == Fate::kAcknowledged || element.left != 0;
    if (existed && !element.popped && !stored[number]) ++missing;
  }
  if (missing > unknown_pops_) {
    world_.violated("{} elements of {}* are lost, but only {} pops have an unknown outcome",
                    missing, prefix_, unknown_pops_);
  }
}

}  // namespace kvorum::sim
