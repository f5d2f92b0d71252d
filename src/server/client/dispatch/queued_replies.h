// QueuedReplies: moves the requests of a connection through their states (RequestQueue), and sends
// each reply when its request is the first. Outcomes arrive in the order of the requests; other
// replies arrive in any order. Used by the loop's thread only.
#pragma once

#include <cstdint>
#include <string>

#include "server/client/dispatch/rider_answers.h"
#include "server/client/dispatch/transaction_replies.h"
#include "server/client/dispatch/writing_scripts.h"
#include "server/writes/write_batcher.h"

namespace kvorum::server {

class QueuedReplies {
 public:
  QueuedReplies(LoopContext& context, Scheduler& scheduler, Answers& answers, LocalCommands& locals,
                RiderAnswers& riders, TransactionReplies& transactions, ClientTracking& tracking,
                WritingScripts& scripts)
      : context_(context),
        scheduler_(scheduler),
        answers_(answers),
        locals_(locals),
        riders_(riders),
        transactions_(transactions),
        tracking_(tracking),
        scripts_(scripts) {}

  // For a request that is kInBatch.
  void outcome(Session& session, const WriteTarget& target, const WriteReply& reply);
  // For one that is kElsewhere, and no barrier.
  void replied(Session& session, uint64_t number, std::string reply);
  // For an EXEC that has read on the loop's view. Only its parts follow it.
  void read_done(Session& session, uint64_t number);

 private:
  void take(Session& session, const WriteTarget& target, const WriteReply& reply);
  void go_back(Session& session, uint64_t pop);
  void run_due(Session& session, uint64_t from);
  void send_answered(Session& session);
  void send(Session& session, OpenRequest& request, const WriteTarget& target,
            const WriteReply& reply);
  void send_plain(Session& session, const WriteTarget& target, const WriteReply& reply);

  LoopContext& context_;
  Scheduler& scheduler_;
  Answers& answers_;
  LocalCommands& locals_;
  RiderAnswers& riders_;
  TransactionReplies& transactions_;
  ClientTracking& tracking_;
  WritingScripts& scripts_;
};

}  // namespace kvorum::server
