// WriteCommands: checks a write outside of transactions, adds it to the loop's batch when there is
// room, and answers it when its reply is back. Used by the loop's thread only.
#pragma once

#include <cstdint>
#include <string>

#include "server/client/dispatch/dry_runs.h"
#include "server/client/dispatch/holds.h"
#include "server/client/dispatch/writing_scripts.h"
#include "server/client/write_batcher.h"
#include "server/client/write_load.h"

namespace kvorum::server {

// Whether the client waits if there is nothing for the write.
bool is_blocking(const Call& call);

class WriteCommands {
 public:
  WriteCommands(ClientLoop& loop, LoopContext& context, LocalReader& reader, WriteBatcher& batcher,
                Answers& answers, Holds& holds)
      : loop_(loop),
        context_(context),
        batcher_(batcher),
        answers_(answers),
        holds_(holds),
        dry_runs_(context, reader, batcher, answers) {}

  Verdict run(Session& session, const Call& call);
  // Without checks, and even if there is no room.
  void send_now(Session& session, const Call& call) { send(session, call, load_of(call).bytes()); }
  // The reply to one item of a batch has arrived, and is passed on as it is.
  void done(Session& session, const WriteTarget& target, const WriteReply& reply);

  const WritingScripts& recent_scripts() const { return recent_scripts_; }

 private:
  WriteLoad load_of(const Call& call);
  void send(Session& session, const Call& call, uint64_t handled);
  void start_blocking(Session& session, const Call& call, uint64_t handled);

  ClientLoop& loop_;
  LoopContext& context_;
  WriteBatcher& batcher_;
  Answers& answers_;
  Holds& holds_;
  DryRuns dry_runs_;
  std::string error_;
  WritingScripts recent_scripts_;
};

}  // namespace kvorum::server
