#include "tests/sim/cluster/loop_tamper.h"

#include "server/client/client_loop.h"
#include "tests/sim/simulation.h"

namespace kvorum::sim {

bool LoopTamper::drain() {
  World& world = simulation.world();
  server::Scheduler& scheduler = loop.part<server::Scheduler>();
  const Mutation mutation = simulation.mutation();
  if (mutation == Mutation::kLoseReadyKeys && world.one_in(10)) scheduler.keys().take_ready();
  if (mutation != Mutation::kTimeOutEarly && mutation != Mutation::kForgetSuspended) return false;
  if (!world.one_in(200)) return false;
  loop.part<server::SessionTable>().for_each([&](server::Session& session) {
    if (mutation == Mutation::kTimeOutEarly) {
      scheduler.cancel(session, server::Cancel::kTimeout);
    } else if (session.requests.awaited() != server::Awaited::kNothing) {
      scheduler.cancel(session, server::Cancel::kGone);
    }
  });
  return false;
}

}  // namespace kvorum::sim
