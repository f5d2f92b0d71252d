// Pipelining: decides which commands share a batch with the writes around them, so that their
// connection does not stop for a commit. A read rides with the batch (command/riders.h), and a pop
// that could block begins a chain (command/batch.h). Both only pay if a write follows. Whatever is
// turned down here waits for the requests before it. Used by the loop's thread only.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/client/dispatch/short_reads.h"
#include "server/client/dispatch/writing_scripts.h"
#include "server/writes/write_batcher.h"

namespace kvorum::server {

class BlockedWrites;

// Whether the session cannot read on the loop's view before its earlier requests are answered.
// Tracking needs the reply in the output.
inline bool is_behind_requests(const Session& session) {
  return !session.requests.empty() &&
         (session.requests.in_batch() > 0 || session.tracking != nullptr);
}

// Whether a local command may run while earlier requests of its connection are unanswered.
constexpr bool is_pipelined(const command::CommandSpec& spec) {
  return spec.rules.independent || has_flag(spec, command::kFlagPublishes);
}

class Pipelining {
 public:
  Pipelining(const LoopContext& context, Answers& answers, ShortReads& short_reads,
             WriteBatcher& batcher, ClientTracking& tracking, const BlockedWrites& blocked,
             const WritingScripts& scripts)
      : context_(context),
        answers_(answers),
        short_reads_(short_reads),
        batcher_(batcher),
        tracking_(tracking),
        blocked_(blocked),
        scripts_(scripts) {}

  // Adds the current command to the session's queue. The caller adds it to the batch.
  WriteTarget enqueue(Session& session, const Call& call);
  // Call this after that for each write. It may make a value longer by `bytes`.
  void note_write(Session& session, const Call& call, uint64_t bytes);

  // Whether the current command, which only reads, would have to wait, and a write behind it too.
  bool wants_to_ride(Session& session) {
    const bool writes =
        !session.requests.empty() || session.info.commands < session.pipeline.writer_until;
    return writes && holds_up_write(session);
  }
  // Tries reads on the loop's view, and returns their weight: about the bytes of their replies and
  // their steps. nullopt: they would keep the applier busy, or the connection holds enough.
  std::optional<uint64_t> weigh(Session& session, std::span<const Call> calls);
  // What the scripts of the last weigh() did.
  const command::ScriptTrace& trace() const { return trace_; }
  // Adds the current command to the queue and the batch. `calls` are its reads: the command itself,
  // or those of EXEC. False: nothing has happened.
  bool ride(Session& session, const Call& call, std::span<const Call> calls);

  // Whether a blocking write is sent like any other. If so, it is part of the session's chain.
  bool chains(Session& session, const Call& call);
  // Whether the session's chain is full or has left with its batch, so that nothing can follow it
  // yet.
  bool awaits_chain(const Session& session) const {
    const PopChain& chain = session.chain;
    return chain.is_open() &&
           (chain.batch != batcher_.next().batch ||
            session.requests.end() >= chain.pops.front().request + chain.length_max);
  }
  // Whether a script would publish before an earlier PUBLISH of its connection.
  bool overtakes_message(const Session& session, const Call& call) {
    return session.requests.has_open_local() && runs_script(*call.spec) && may_publish(call);
  }
  bool may_publish(const Call& call);

 private:
  bool holds_up_write(Session& session);
  bool batches_work(const Session& session) const;
  bool write_follows(Session& session);
  PipelineState::Found kind_of(command::Args args) const;
  uint64_t hidden_growth(const Call& call);
  uint64_t stored_bytes(std::string_view key);

  const LoopContext& context_;
  Answers& answers_;
  ShortReads& short_reads_;
  WriteBatcher& batcher_;
  ClientTracking& tracking_;
  const BlockedWrites& blocked_;
  const WritingScripts& scripts_;

  resp::RequestParser parser_;  // for the input behind the current command
  std::vector<std::string_view> args_;
  std::string tried_reply_;
  command::ScriptTrace trace_;
};

}  // namespace kvorum::server
