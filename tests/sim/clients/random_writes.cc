#include "tests/sim/clients/random_writes.h"

#include "tests/command/random_commands.h"

namespace kvorum::sim {

namespace {

constexpr uint32_t kFirstDatabase = 1;
constexpr uint64_t kDatabases = 2;
constexpr int kTransactionMax = 5;

}  // namespace

Task RandomWrites::draw() {
  if (world_.one_in(200)) return {.commands = {{"SWAPDB", "1", "2"}}};
  const int count = world_.one_in(4) ? 1 + static_cast<int>(world_.random(kTransactionMax)) : 1;
  const uint32_t database = kFirstDatabase + static_cast<uint32_t>(world_.random(kDatabases));
  Task task{.commands = command::testing::random_commands(world_.random(), count),
            .may_fail = true};
  for (Words& command : task.commands) {
    // The other databases have to keep their keys.
    if (command[0] == "FLUSHALL") command[0] = "FLUSHDB";
    command = command::testing::in_database(database, command);
  }
  return task;
}

}  // namespace kvorum::sim
