// ScriptTest: runs scripts as the applier does, on a store in memory.
#pragma once

#include <gmock/gmock.h>

#include "tests/command/command_fixture.h"

namespace kvorum::script {

using command::testing::CommandRunner;
using command::testing::StoreKind;
using command::testing::TestStore;
using command::testing::Words;
using ::testing::HasSubstr;

class ScriptTest : public ::testing::Test {
 protected:
  // All commands are one entry.
  Words apply(const std::vector<Words>& commands) {
    command::BatchBuilder batch;
    batch.set_work_limits(limits_);
    for (const Words& args : commands) {
      batch.add(std::vector<std::string_view>(args.begin(), args.end()));
    }
    Words replies = run.apply(batch.take());
    for (std::string& reply : replies) reply = command::testing::readable(reply);
    return replies;
  }
  std::string eval(const std::string& source) { return apply({{"EVAL", source, "0"}}).front(); }

  // The lowest limit with which the script is not stopped.
  uint64_t steps_of(const std::string& source) {
    const uint64_t limit = limits_.script_steps_max;
    uint64_t too_few = 0;
    for (uint64_t step = 1 << 18; step > 0; step /= 2) {
      limits_.script_steps_max = too_few + step;
      if (eval(source).starts_with("(error)")) too_few += step;
    }
    limits_.script_steps_max = limit;
    return too_few + 1;
  }

  command::WorkLimits limits_{.script_steps_max = 1'500'000, .script_bytes_max = 8 << 20};
  TestStore store_{StoreKind::kMemory};
  CommandRunner run{store_.get()};
};

}  // namespace kvorum::script
