// LoopChannel: the only way in which the client loops of a node talk to those of other members,
// without the log. A note has a kind. Those about waiters and redirects arrive in order and once,
// unless the member is unreachable for many seconds (ReliableLink). Any thread may use it;
// whichever posts first also does the work.
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "base/mailbox.h"
#include "base/waker.h"
#include "peer/messages.h"
#include "server/channel/link.h"
#include "server/channel/note.h"

namespace kvorum::server {

class PeerServices;

class LoopChannel final : private Stage {
 public:
  struct Member {
    PeerServices& peers;
    const Clock& clock;
    raft::NodeId id;
    uint64_t run = 0;  // see NodeIdentity
  };
  // Only passes the note on to a loop.
  using Heard = std::function<void(raft::NodeId from, Note note)>;
  LoopChannel(const Member& self, Heard heard);

  // `later`: the network's thread sends it, behind what the caller does next.
  void send(raft::NodeId to, Note note, bool later = false);
  // To the members that this node has links to.
  void broadcast(const Note& note);

  // Ignores the kinds of later versions.
  void receive(raft::NodeId from, peer::LoopMessage message);
  // Call this regularly. Sends lost packets again.
  void tick() { mailbox_.post(Work{}); }

 private:
  // A note to send on a link, a packet that has arrived, or without a member only the time.
  struct Work {
    raft::NodeId member;
    Note note;
  };

  struct Link {
    explicit Link(uint64_t id) : reliable(id) {}

    ReliableLink reliable;
    uint64_t bulk_to = 0;  // the items before this position may be on the bulk connection
  };

  bool drain() override;
  void send_packets(raft::NodeId to, Link& link, Monotonic now);
  void work_on(raft::NodeId member, Note& note, Monotonic now);

  const Member self_;
  const Heard heard_;
  InlineWaker waker_;
  Mailbox<Work> mailbox_{kUnboundedMailbox, waker_};
  std::vector<Work> inbox_;
  std::map<raft::NodeId, Link> links_;
  uint64_t links_made_ = 0;
};

}  // namespace kvorum::server
