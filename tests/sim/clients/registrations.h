// Registrations: keys that their owner sets once and keeps alive with RENEW, while strangers try to
// renew them too and clients read them with FETCH. Deadlines are compared in cluster time, so the
// checks are exact; Lifetimes compares that time with the world's.
#pragma once

#include <optional>
#include <vector>

#include "base/event_id.h"
#include "tests/sim/clients/workload.h"
#include "tests/sim/world.h"

namespace kvorum::sim {

class Registrations final : public Workload {
 public:
  explicit Registrations(World& world) : world_(world) {}
  Task draw() override;
  void check_final_state(const Ask& ask) override;
  // Fetches a recent key from the view of an up-to-date read that was sent at `asked`.
  void check_read(const command::CommandTable& table, storage::View& view, Time asked);

 private:
  struct Granted {
    Time acknowledged = 0;
    UnixMillis deadline = 0;
  };
  struct Registration {
    std::string id;  // of the SET
    std::vector<Granted> granted;
    std::optional<Time> lost;  // when its owner was first told that it is gone
  };

  Task create();
  Task renew(size_t number);
  Task renew_as_stranger(size_t number);
  void renewed(size_t number, Time asked, uint64_t lives_ms, const Words& reply);
  size_t some_recent();
  // The milliseconds that are left according to the reply of FETCH; nothing if the key is gone.
  std::optional<uint64_t> check_fetched(size_t number, const Words& reply) const;

  World& world_;
  std::vector<Registration> registrations_;
  std::vector<size_t> acknowledged_;
};

}  // namespace kvorum::sim
