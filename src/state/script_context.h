// What a script (src/script) and the code that runs its command tell each other, besides the
// arguments and the reply.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "state/denial.h"

namespace kvorum::command {

struct CommandSpec;
class Meter;
namespace acl {
struct User;
}

// What scripts did, for the node that serves their client. It never affects the state.
struct ScriptTrace {
  struct Call {
    const CommandSpec* spec = nullptr;
    bool failed = false;
    uint32_t database = 0;
    uint64_t changes = 0;           // of the revision, up to and including this call
    std::vector<std::string> args;  // qualified; only `with_arguments`
    uint64_t times = 1;             // without arguments, it may stand for later calls too
    // Only `with_arguments`, for a script's first read: the other keys that the script declares.
    std::vector<std::string> declared_keys = {};
  };
  struct LogLine {
    enum class Level : uint8_t { kDebug, kVerbose, kNotice, kWarning };
    Level level = Level::kNotice;
    std::string text;
  };

  bool with_arguments = false;  // set by the caller
  std::vector<Call> calls;
  std::vector<LogLine> log;
  std::vector<acl::Denial> denials;
  uint64_t steps = 0;
  // The arguments have a limit. Beyond it, calls are only counted.
  uint64_t argument_bytes = 0;
  uint64_t calls_without_arguments = 0;
  bool lacks_reads = false;  // one of those calls was a read

  // Only for a script that was tried on a view.
  bool wants_to_write = false;  // it ended there, without a reply
  bool denies_oom = false;      // that write has kFlagDenyOom
  bool not_stored = false;      // it came with its source, and the replicated state lacks it
  bool not_found = false;       // the same, but it came without

  // `follows`: the previous trace is kept with this one, so their arguments share the limit.
  void begin(bool arguments, bool follows = false) {
    with_arguments = arguments;
    if (!follows) argument_bytes = 0;
    calls_without_arguments = 0;
    lacks_reads = false;
    calls.clear();
    log.clear();
    denials.clear();
    steps = 0;
    wants_to_write = denies_oom = not_stored = not_found = false;
  }
};

// PUBLISH in a script. Each node delivers it to its own clients once the entry is applied.
struct ScriptMessage {
  std::string channel;
  std::string text;
  bool shard = false;
};

// What a command has read. A script pays for it, so it must be the same on every node: a read that
// depends on whether this node wants events or replies must not be counted.
struct RowReads {
  uint64_t lookups = 0;
  uint64_t walked = 0;
  uint64_t row_bytes = 0;     // of the rows of bodies
  uint64_t packed_bytes = 0;  // of collections that are stored with their keys
};

struct ScriptContext {
  ScriptTrace* trace = nullptr;     // null if nobody wants it
  const acl::User* user = nullptr;  // null if everything is allowed
  RowReads reads;

  // The rest is for scripts that are executed from the log.
  std::vector<ScriptMessage>* messages = nullptr;  // null if nobody wants them
  uint64_t published_bytes = 0;  // by the current item; messages stay in memory until the commit
  // How much the replies of the entry may take on this node. The state does not depend on it.
  size_t reply_bytes_max = SIZE_MAX;
  Meter* meter = nullptr;
  bool is_running = false;
  uint64_t steps = 0;  // of all that have run in this part of the entry
  // Set by a script that was stopped: its item must be rolled back, and gets this reply.
  std::string stop_error;
};

}  // namespace kvorum::command
