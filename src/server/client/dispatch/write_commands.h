// WriteCommands: checks a write outside of transactions, and adds it to the loop's batch when there
// is room. QueuedReplies answers it. Used by the loop's thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "server/client/dispatch/admission.h"
#include "server/client/dispatch/dry_runs.h"
#include "server/client/dispatch/local_commands.h"
#include "server/client/dispatch/pipelining.h"
#include "server/writes/write_batcher.h"
#include "server/writes/write_load.h"

namespace kvorum::server {

class WriteCommands {
 public:
  WriteCommands(LoopContext& context, LocalReader& reader, WriteBatcher& batcher, Answers& answers,
                Admission& admission, Pipelining& pipelining, LocalCommands& locals,
                BlockedWrites& blocked, const WritingScripts& scripts)
      : context_(context),
        reader_(reader),
        batcher_(batcher),
        answers_(answers),
        admission_(admission),
        pipelining_(pipelining),
        locals_(locals),
        blocked_(blocked),
        scripts_(scripts),
        dry_runs_(context, reader, batcher, answers) {}

  // `handled` is the weight of a script that was just tried.
  Verdict run(Session& session, const Call& call, std::optional<uint64_t> handled = std::nullopt);
  // Without checks, and even if there is no room.
  void send_now(Session& session, const Call& call) { send(session, call, load_of(call).bytes()); }

 private:
  WriteLoad load_of(const Call& call);
  void send(Session& session, const Call& call, uint64_t handled);
  bool needs_read_point(const Session& session, const Call& call) const;
  Verdict run_blocking(Session& session, const Call& call, uint64_t handled);

  LoopContext& context_;
  LocalReader& reader_;
  WriteBatcher& batcher_;
  Answers& answers_;
  Admission& admission_;
  Pipelining& pipelining_;
  LocalCommands& locals_;
  BlockedWrites& blocked_;
  const WritingScripts& scripts_;
  DryRuns dry_runs_;
  std::string error_;
};

}  // namespace kvorum::server
