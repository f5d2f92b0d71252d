// Queues: lists into which producers push unique elements. Consumers pop them, or move them to the
// list of those at work and remove them there when they are done. No element may be delivered twice
// or get lost.
#pragma once

#include <map>
#include <vector>

#include "tests/sim/clients/workload.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Queues final : public Workload {
 public:
  explicit Queues(World& world) : world_(world) {}
  Task draw() override;
  void check_final_state(const Ask& ask) override;

 private:
  struct Element {
    bool moves = false;  // it is in the queue whose elements are moved, not popped
    Fate pushed = Fate::kOpen;
    bool delivered = false;
    Fate removed = Fate::kRefused;  // from those at work; kRefused: nobody tries
  };

  Task push();
  Task pop();
  Task move();
  Task finish();
  void deliver(const Words& reply);
  std::map<uint64_t, const char*> place_all(const Ask& ask) const;
  void check_place(uint64_t number, const Element& element, const char* place) const;

  World& world_;
  std::vector<Element> elements_ = std::vector<Element>(1);  // by number, from 1 on
  std::vector<uint64_t> at_work_;
  uint64_t pops_open_ = 0;  // elements that pops with an unknown outcome may have taken
};

}  // namespace kvorum::sim
