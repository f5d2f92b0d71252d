// LeftMessages: the PUBLISH commands that still waited for earlier writes when their client left.
// The writes behind them are executed all the same, so they are too: a connection that ends loses
// at most the end of its pipeline. Used by the loop's thread only.
#pragma once

#include <cstdint>
#include <unordered_map>

#include "server/client/delivery/publisher.h"
#include "server/session/request_queue.h"

namespace kvorum::server {

class LeftMessages {
 public:
  LeftMessages(const LoopContext& loop, Publisher& publisher, Subscribers& subscribers)
      : loop_(loop),
        publisher_(publisher),
        subscribers_(subscribers),
        to_shard_(loop.node.table.find_name("spublish")) {}

  // Takes the queue of a session that ends, if that has such commands.
  void adopt(Session& session);
  // For every write and rider whose session is gone.
  void outcome(const WriteTarget& target, const WriteReply& reply);

 private:
  const LoopContext& loop_;
  Publisher& publisher_;
  Subscribers& subscribers_;
  const command::CommandSpec* const to_shard_;
  std::unordered_map<uint64_t, RequestQueue> queues_;  // by CLIENT ID
};

}  // namespace kvorum::server
