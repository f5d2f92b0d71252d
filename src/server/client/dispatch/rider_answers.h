// RiderAnswers: finishes the reads that come back with a batch. Used by the loop's thread only.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "server/client/dispatch/short_reads.h"
#include "server/client/dispatch/user_gate.h"

namespace kvorum::server {

class RiderAnswers {
 public:
  RiderAnswers(LoopContext& context, Answers& answers, ShortReads& short_reads, UserGate& gate,
               ClientTracking& tracking)
      : context_(context),
        answers_(answers),
        short_reads_(short_reads),
        gate_(gate),
        tracking_(tracking) {}

  // What the client gets instead of `reply`, if its batch has failed or its user may no longer read
  // this.
  std::optional<WriteReply> replacement(Session& session, const WriteReply& reply);
  // Counts and tracks a single command. Call this after its reply was written.
  void account(Session& session, const WriteReply& reply);

 private:
  std::optional<WriteReply> read_again(const Session& session, const WriteReply& failed);

  LoopContext& context_;
  Answers& answers_;
  ShortReads& short_reads_;
  UserGate& gate_;
  ClientTracking& tracking_;
  std::vector<std::string_view> args_;
};

}  // namespace kvorum::server
