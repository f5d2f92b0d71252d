#include "node/peers/large_messages.h"

#include <utility>

#include "peer/codec.h"
#include "peer/route.h"
#include "raft/limits.h"

namespace kvorum::server {

namespace {

// More than an append of many small entries has.
constexpr size_t kLargeMessageBytes = 2 * replica::kLargeEntryBytes;

bool is_ordered(const peer::Message& message) {
  return peer::keeps_order(message) && !(peer::urgent_part(message) && peer::asks_nothing(message));
}

}  // namespace

LargeMessages::LargeMessages(replica::RaftStage& raft)
    : raft_(raft), mailbox_(2 * raft::kFrameBytesMax, thread_.waker()) {
  thread_.host(*this);
}

void LargeMessages::pass(replica::RaftStage::FromPeer arrived) {
  const size_t bytes = peer::wire_bytes(arrived.message);
  const bool held_up = bytes >= kLargeMessageBytes || waiting_.load() > 0;
  if (!held_up || !is_ordered(arrived.message)) return raft_.post(std::move(arrived));
  waiting_.fetch_add(1);
  // Any message may be lost.
  if (!mailbox_.try_post(std::move(arrived), bytes)) waiting_.fetch_sub(1);
}

bool LargeMessages::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  for (replica::RaftStage::FromPeer& arrived : inbox_) {
    raft_.post(std::move(arrived));
    waiting_.fetch_sub(1);
  }
  inbox_.clear();
  return true;
}

}  // namespace kvorum::server
