// ScriptCommands: decides where a script runs. It is tried as a read. If it wants to write, it is
// sent to the log, and begins again there. That is correct for any script. Used by the loop's
// thread only.
#pragma once

#include <cstdint>
#include <optional>

#include "server/client/dispatch/read_commands.h"
#include "server/client/dispatch/write_commands.h"

namespace kvorum::server {

class ScriptCommands {
 public:
  ScriptCommands(const LoopContext& context, Answers& answers, Admission& admission,
                 ShortReads& short_reads, WriteBatcher& batcher, Pipelining& pipelining,
                 ReadCommands& reads, WriteCommands& writes, const WritingScripts& recent)
      : node_(context.node),
        answers_(answers),
        admission_(admission),
        short_reads_(short_reads),
        batcher_(batcher),
        pipelining_(pipelining),
        reads_(reads),
        writes_(writes),
        recent_(recent) {}

  Verdict run(Session& session, const Call& call);
  // Call this after every command: it may have run a script on the loop's view.
  void after_command(Session& session) {
    if (trace_.steps > 0) account_trace(session);
  }
  // By this node's data, however old they are. nullopt: they lack the script or function.
  std::optional<bool> declares_no_writes(const Call& call);
  // For a script that LongReads has tried, and that wants to write.
  void send_long(Session& session, const Call& call, const command::ScriptTrace& tried);

 private:
  // What must go through the log for a script that was tried on a view: its source, or its call.
  enum class Need : uint8_t { kNothing, kStore, kSend };

  bool wants_to_write(const Session& session, const Call& call);
  Verdict run_behind_requests(Session& session, const Call& call);
  Verdict try_as_read(Session& session, const Call& call);
  Need need_of(const Session& session, const Call& call) const;
  Verdict store(Session& session, const Call& call);
  void account_trace(Session& session);

  const NodeServices& node_;
  Answers& answers_;
  Admission& admission_;
  ShortReads& short_reads_;
  WriteBatcher& batcher_;
  Pipelining& pipelining_;
  ReadCommands& reads_;
  WriteCommands& writes_;
  const WritingScripts& recent_;
  command::ScriptTrace trace_;  // of the script that ran last on the loop's view
};

}  // namespace kvorum::server
