// ReadCommands: runs a command that only reads, outside of transactions, and answers it: now, with
// a batch, after LongReads has run it, or when there is something for it (XREAD BLOCK). Used by the
// loop's thread only.
#pragma once

#include <cstdint>

#include "resp/reply_writer.h"
#include "server/client/dispatch/admission.h"
#include "server/client/dispatch/local_commands.h"
#include "server/client/dispatch/pipelining.h"

namespace kvorum::server {

class ReadCommands {
 public:
  // A read whose reply is in the session's output, but may still be taken back.
  struct Attempt {
    resp::ReplyWriter reply;
    size_t reply_at = 0;
    bool ran = false;  // otherwise the reply is an error about the arguments
    ShortReads::Looked looked = ShortReads::Looked::kWhole;
    uint64_t hits = 0;
    uint64_t misses = 0;

    bool is_whole() const { return looked == ShortReads::Looked::kWhole && !reply.incomplete(); }
  };

  ReadCommands(LoopContext& context, Answers& answers, Admission& admission,
               ShortReads& short_reads, Pipelining& pipelining, LocalCommands& locals,
               ClientTracking& tracking, LocalReader& reader)
      : context_(context),
        answers_(answers),
        admission_(admission),
        short_reads_(short_reads),
        pipelining_(pipelining),
        locals_(locals),
        tracking_(tracking),
        reader_(reader) {}

  Verdict run(Session& session, const Call& call);

  // The steps of run() after Admission::before_read, for scripts: attempt(), and then either
  // finish() or take_back(). `trace` may be null.
  Attempt attempt(Session& session, const Call& call, command::ScriptTrace* trace);
  Verdict finish(Session& session, const Call& call, Attempt& tried);
  void take_back(Attempt& tried);

  void long_read_done(Session& session, const Call& call, LongRead& read);

 private:
  Verdict wait_unless_malformed(Session& session, const Call& call);
  Verdict run_long(Session& session, const Call& call);
  bool wait_for_more(Session& session, const Call& call, size_t reply_at);

  LoopContext& context_;
  Answers& answers_;
  Admission& admission_;
  ShortReads& short_reads_;
  Pipelining& pipelining_;
  LocalCommands& locals_;
  ClientTracking& tracking_;
  LocalReader& reader_;
};

}  // namespace kvorum::server
