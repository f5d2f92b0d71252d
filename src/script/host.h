// Host: everything outside of Lua that one call of a script can reach. Its functions never call
// into Lua or the meter, so they may use objects with destructors.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "command/spec.h"
#include "resp/protocol.h"
#include "state/script_context.h"

struct lua_State;

namespace kvorum::script {

class Host {
 public:
  virtual ~Host() = default;

  struct Answer {
    std::string_view reply = {};  // valid until the next call, or release_reply()
    uint64_t steps = 0;
    bool stop = false;  // the script must end here
  };
  // Runs a command. It may give up after `steps_left`, and then reports more than that.
  virtual Answer call(command::Args args, uint64_t steps_left) = 0;
  // The last reply is not needed any more.
  virtual void release_reply() = 0;

  enum class Permission : uint8_t { kGranted, kDenied, kUnknownCommand };
  virtual uint64_t steps_to_check(command::Args args) const = 0;
  virtual Permission permission(command::Args args) = 0;

  virtual void log(command::ScriptTrace::LogLine::Level level, std::string_view text) = 0;

  resp::Protocol protocol = resp::Protocol::kResp2;  // of the replies to its commands
  uint64_t random = 0;                               // the state of math.random
};

void set_host(lua_State* lua, Host& host);
// Raises an error while a library is being loaded, because there is none.
Host& current_host(lua_State* lua);

}  // namespace kvorum::script
