// Members: unique members of a set, a sorted set and a hash, which clients add and remove.
// Meanwhile the collections are renamed and copied, so that due work removes rows beside theirs.
#pragma once

#include <vector>

#include "tests/sim/clients/workload.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Members final : public Workload {
 public:
  explicit Members(World& world) : world_(world) {}
  Task draw() override;
  void check_final_state(const Ask& ask) override;

 private:
  struct Member {
    size_t collection = 0;
    Fate added = Fate::kOpen;
    Fate removed = Fate::kRefused;  // kRefused: nobody tries
  };

  Task add();
  Task remove();
  Task replace();
  void check(size_t collection, const Words& found) const;

  World& world_;
  std::vector<Member> members_ = std::vector<Member>(1);  // by number, from 1 on
  std::vector<uint64_t> removable_;
};

}  // namespace kvorum::sim
