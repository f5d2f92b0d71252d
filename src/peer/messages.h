// The messages between nodes on their peer ports, as plain values. codec.h defines their wire
// format.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "raft/messages.h"

namespace kvorum::peer {

// Writes that clients of the sending node are waiting for: the complete data of one log entry,
// which the leader shall propose. The data identifies the batch.
struct ForwardedBatch {
  std::string data;
};

// The leader refused a forwarded batch and did not write any of it. The sender must send it again,
// and every batch after it.
struct BatchRefused {
  uint64_t incarnation = 0;
  uint64_t sequence = 0;
};

// What the client loops of one member tell those of another (server/client/channel).
struct LoopMessage {
  uint8_t kind = 0;
  bool bulk = false;  // it takes the bulk connection, in order with the others there
  std::string body;
};

// A question to another node and its answer, for RAFT commands that only the leader can execute.
struct Request {
  uint64_t id = 0;  // chosen by the asker
  std::vector<std::string> words;
};
struct Answer {
  uint64_t id = 0;
  bool ok = false;
  std::string text;  // the answer, or a complete error text
};

using Message =
    std::variant<raft::Envelope, ForwardedBatch, BatchRefused, Request, Answer, LoopMessage>;

}  // namespace kvorum::peer
