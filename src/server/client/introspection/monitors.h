// Monitors: the clients of one loop that sent MONITOR. They are shown the commands of the whole
// node. Used by the loop's thread only.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "command/spec.h"
#include "server/session/loop_context.h"
#include "server/session/output_limits.h"

namespace kvorum::server {

class Monitors {
 public:
  Monitors(LoopContext& loop, OutputLimits& output) : loop_(loop), output_(output) {}

  void set(Session& session, bool on);
  // Shows a command to the monitors of all loops.
  void show(const Session& session, uint32_t database, const command::CommandSpec& spec,
            command::Args args);
  // Shows the commands of a transaction that began in `database`, and returns the one it ends in.
  uint32_t show_queued(const Session& session, uint32_t database,
                       const std::vector<QueuedCommand>& commands);
  void show(uint32_t database, std::string_view from, const command::CommandSpec& spec,
            command::Args args);
  // In place of so many commands of a script.
  void show_omitted(uint32_t database, uint64_t commands);

 private:
  struct Line {
    std::string text;
    std::vector<std::string> keys;  // none if it may be about any key
  };
  void spread(const std::shared_ptr<const Line>& line);
  void send(const Line& line);

  LoopContext& loop_;
  OutputLimits& output_;
  std::vector<Session*> viewers_;
};

}  // namespace kvorum::server
