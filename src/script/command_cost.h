// What a script pays for a command under a thorough cost model: for the rows that it read and
// wrote, and for what it computed.
#pragma once

#include <cstdint>

#include "command/spec.h"
#include "state/keyspace.h"

namespace kvorum::script {

class CommandCost {
 public:
  // Call this before the command runs. It sets the allowance of Keyspace::spend, so that a long
  // read gives up at about `steps_left`.
  CommandCost(command::Keyspace& keys, const command::CommandSpec& spec, command::Args args,
              uint64_t steps_left);

  // After it has run.
  uint64_t steps() const;

  struct Prices;

 private:
  command::Keyspace& keys_;
  const Prices& prices_;
  uint64_t declared_steps_ = 0;
  uint64_t allowed_ = 0;
  uint64_t weight_before_ = 0;
  uint64_t changes_before_ = 0;
};

}  // namespace kvorum::script
