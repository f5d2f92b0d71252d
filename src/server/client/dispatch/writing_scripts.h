// WritingScripts: the scripts that a client loop has recently sent to the log, and how long each
// took. Only a guess about their next calls depends on this, so it may forget or confuse them.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <string_view>

#include "state/script_context.h"

namespace kvorum::server {

class WritingScripts {
 public:
  // From the script's source, its digest, or the name of the function. Never 0.
  static uint64_t id_of(command::Args args) {
    return std::max<uint64_t>(1, std::hash<std::string_view>()(args[1]));
  }

  bool contains(command::Args args) const { return find(args) != nullptr; }
  // A script that was stopped has an error instead of its calls.
  void note(uint64_t id, const command::ScriptTrace& trace, std::string_view reply) {
    const auto writes = [](const command::ScriptTrace::Call& call) {
      return std::holds_alternative<command::Write>(call.spec->handler);
    };
    Script& script = scripts_[id % scripts_.size()];
    const bool wrote = std::ranges::any_of(trace.calls, writes);
    if (script.id != id && !wrote && !reply.starts_with('-')) return;
    const uint64_t before = script.id == id ? script.writes_in_a_row : 0;
    script = {id, std::max<uint64_t>(trace.steps, reply.size()), wrote ? before + 1 : 0};
  }

  // Trying it as a read would probably be a waste, or a large one.
  bool keeps_writing(command::Args args) const {
    constexpr uint64_t kOften = 4;
    constexpr uint64_t kStepsOfLong = 1 << 20;
    const Script* script = find(args);
    return script != nullptr &&
           script->writes_in_a_row >= (script->bytes > kStepsOfLong ? 1 : kOften);
  }

  // For WriteBatcher::has_room_for. A step takes about as long as writing a byte.
  uint64_t handled_bytes(command::Args args) const {
    constexpr uint64_t kStepsOfUnknown = 1 << 20;
    const Script* script = find(args);
    return script != nullptr ? script->bytes : kStepsOfUnknown;
  }

 private:
  struct Script {
    uint64_t id = 0;
    uint64_t bytes = 0;  // its steps, or its reply if that was longer
    uint64_t writes_in_a_row = 0;
  };
  const Script* find(command::Args args) const {
    const uint64_t id = id_of(args);
    const Script& script = scripts_[id % scripts_.size()];
    return script.id == id ? &script : nullptr;
  }

  std::array<Script, 4096> scripts_{};
};

}  // namespace kvorum::server
