// MessageExchange: connects a node's MessageMesh to the network, the applier and the client loops.
// It runs on loop 0, and other threads post to it. A single node uses no mesh: its messages go
// straight to the loops.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "base/mailbox.h"
#include "server/messages/message_mesh.h"

namespace kvorum::server {

class Loops;
class Subscribers;
struct NodeServices;

// A bundle whose publishers wait for their replies.
struct Publication {
  uint32_t loop = 0;
  std::function<void()> done;                    // runs on that loop once `missing` is 0
  std::vector<std::atomic<uint64_t>> receivers;  // on this node, for each message
  std::atomic<size_t> missing{0};                // loops, and the mesh
};

class MessageExchange final : public Stage {
 public:
  // `waker` and `subscribers` are those of loop 0.
  MessageExchange(NodeServices& node, Loops& loops, Waker& waker, Subscribers& subscribers);

  // Whether messages go through the mesh.
  bool orders() const;
  void post_bundle(std::string messages, std::shared_ptr<Publication> publication, bool ordered);
  // See MessageMesh. `done` runs on `loop`, behind the messages.
  void post_flush(uint32_t loop, bool everyone, std::function<void()> done);
  void post_topic(std::string topic, bool added);
  void post_packet(raft::NodeId from, std::string packet);
  // Runs `task` on a loop, behind the deliveries so far.
  void post_in_order(uint32_t loop, std::function<void()> task);
  // For the applier. It reports an index after the messages up to that entry.
  void post_from_script(std::string messages);
  void post_applied(raft::Index index);

  // For loop 0 only, from here on. True: the message is on its way to the other members, and the
  // caller delivers it on this node, which has no other loop.
  bool try_forward(const ChannelMessage& message, bool ordered);
  // Call this at the end of every turn, before the replies are sent.
  void finish_turn();
  void tick();
  bool drain() override;

 private:
  struct OwnBundle {
    std::string messages;
    std::shared_ptr<Publication> publication;
  };
  struct Packet {
    raft::NodeId from;
    std::string bytes;
    Monotonic arrived_at{0};
  };
  struct Flush {
    uint32_t loop = 0;
    bool everyone = false;
    std::function<void()> done;
  };
  struct Topic {
    std::string topic;
    bool added = false;
  };
  struct Applied {};
  using Input = std::variant<OwnBundle, Packet, Flush, Topic, Bundle, Applied>;

  void handle(OwnBundle& bundle);
  void handle(Packet& packet);
  void handle(Flush& flush);
  void handle(Topic& topic) { mesh_.count_topic(topic.topic, topic.added); }
  void handle(Bundle& bundle) { mesh_.add_script(std::move(bundle)); }
  static void handle(Applied& /*applied*/) {}

  void step(bool with_members);
  void observe(uint64_t applied_index);
  void update_members();
  void send_packets(bool awaited);
  void carry_out();
  void post_delivery(Bundle bundle, std::shared_ptr<Publication> publication);
  void deliver(Subscribers& subscribers, const Bundle& bundle, Publication* publication);
  void count_down(Publication& publication);

  NodeServices& node_;
  Loops& loops_;
  Subscribers& subscribers_;
  Mailbox<Input> mailbox_;
  std::atomic<uint64_t> applied_index_;
  std::atomic<bool> awaits_applier_{false};
  std::atomic<size_t> script_messages_{0};  // posted, and not delivered yet
  std::atomic<bool> meshed_{false};         // the mesh has been told of members

  std::vector<Input> inbox_;
  MessageMesh mesh_;
  std::shared_ptr<const std::vector<raft::Member>> members_;  // as the mesh was last told
  MessageMesh::Output output_;
  bool clear_ = false;       // see MessageMesh::is_clear()
  uint64_t leads_term_ = 0;  // as the mesh has last observed it
  std::string forwarded_;
  std::deque<std::shared_ptr<Publication>> undelivered_;
  std::deque<std::shared_ptr<Publication>> unspread_;
  std::deque<Flush> flushes_;
};

}  // namespace kvorum::server
