#include "peer/snapshot_sender.h"

#include <memory>
#include <utility>

#include "peer/snapshot_transfer.h"

namespace kvorum::peer {

SnapshotSender::SnapshotSender(Identity identity, SnapshotSenderOptions options)
    : identity_(std::move(identity)), options_(options) {
  thread_.host(*this);
  thread_.start();
}

void SnapshotSender::send(raft::NodeId to, std::string address,
                          std::unique_ptr<storage::BackupSource> files, raft::SnapshotMeta meta,
                          Done done, MayGoOn may_go_on) {
  mailbox_.post({to, std::move(address), std::move(files), std::move(meta), std::move(done),
                 std::move(may_go_on)});
  // The thread may have stopped before it saw this order.
  if (wait_.cancelled()) fail_all();
}

void SnapshotSender::set_access(Access access) {
  access_.store(std::make_shared<const Access>(std::move(access)));
}

void SnapshotSender::stop() {
  wait_.cancel();
  thread_.stop();
  fail_all();
}

bool SnapshotSender::drain() {
  if (!mailbox_.drain(inbox_)) return false;
  for (Order& order : inbox_) carry_out(order);
  inbox_.clear();
  return true;
}

void SnapshotSender::carry_out(Order& order) {
  Status sent = fail("this node is stopping");
  if (!wait_.cancelled()) {
    Identity identity = identity_;
    identity.access = *access_.load();
    sent = SnapshotTransfer(wait_, identity, options_, order.to, std::move(order.address),
                            *order.files, std::move(order.meta), order.may_go_on)
               .run();
  }
  order.files.reset();
  order.done(std::move(sent));
}

// Fails the orders that are still in the mailbox.
void SnapshotSender::fail_all() {
  std::vector<Order> orders;
  mailbox_.drain(orders);
  for (Order& order : orders) carry_out(order);
}

}  // namespace kvorum::peer
