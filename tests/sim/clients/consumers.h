// Consumers: a group that shares the entries of a stream. Each entry must be delivered as new once,
// stay pending until it is acknowledged, and never come back after that.
#pragma once

#include <optional>
#include <set>
#include <vector>

#include "state/collection/stream_id.h"
#include "tests/sim/clients/workload.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Consumers final : public Workload {
 public:
  explicit Consumers(World& world) : world_(world) {}
  Task draw() override;
  void check_final_state(const Ask& ask) override;

 private:
  struct Entry {
    Fate added = Fate::kOpen;
    command::StreamId id;                   // once it is known
    bool known = false;                     // to some consumer
    bool was_new = false;                   // to a consumer whose command was answered
    Fate acknowledgement = Fate::kRefused;  // kRefused: nobody tries
    Time acknowledged_at = 0;
  };

  Task create_group();
  Task add();
  Task read();
  Task claim();
  Task acknowledge();
  void deliver(const Words& reply, Time asked, bool as_new);
  void check_id(uint64_t number, const std::string& id);
  void check_entry(uint64_t number, command::StreamId last, bool pending) const;

  World& world_;
  bool has_group_ = false;
  std::vector<Entry> entries_ = std::vector<Entry>(1);  // by number, from 1 on
  std::vector<uint64_t> unacknowledged_;                // known ones
};

}  // namespace kvorum::sim
