// MessageMesh: one node's part in the protocol that brings published messages to all members, once
// and in one order. Bundles go directly from their source to every member, and the leader only says
// which comes next. src/server/README.md has the rules. No I/O: call observe(), then any inputs,
// then advance(). Used by one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/types.h"
#include "server/channel/link.h"
#include "server/messages/message_order.h"
#include "server/messages/topic_filter.h"

namespace kvorum::server {

class MessageMesh {
 public:
  struct Member {
    raft::NodeId id;
    bool replica = false;
    bool linked = true;
  };
  struct Situation {
    Monotonic now{0};
    uint64_t leads_term = 0;  // 0 unless this node is Raft's leader, with no transfer under way
    uint64_t commit_index = 0;
    // By the next advance(), add_script() has had the messages of all entries up to this one.
    uint64_t applied_index = 0;
    bool knows_leader = false;
    // Confirmations of subscriptions wait for a flush. Otherwise a replica needs all channels.
    bool confirms = true;
  };
  struct Output {
    std::vector<std::pair<raft::NodeId, std::string>> packets;
    std::vector<Bundle> bundles;  // to be delivered, in this order
    // So many further calls of publish() may be answered once their bundles are delivered.
    size_t spread = 0;
    size_t flushed = 0;  // so many further calls of flush() are done
  };

  // `run` is random, and not kLogSource.
  explicit MessageMesh(uint64_t run) : run_(run) {}

  void observe(const Situation& situation);
  void set_members(const std::vector<Member>& others, bool is_replica);
  bool reaches(raft::NodeId member) const;

  void publish(std::string messages);
  // Whether the caller may deliver and answer messages itself, provided that the committed scripts
  // are delivered. It must pass them to forward() before any call other than observe().
  bool is_clear() const;
  void forward(std::string_view messages);
  void add_script(Bundle bundle);
  void receive(raft::NodeId from, std::string_view packet, Monotonic arrived_at);
  // Done once this node has delivered what the others had published, and they have what it has
  // sent. Replicas are only asked by replicas, or if `everyone` is set.
  void flush(bool everyone);
  // A loop has gained its first subscriber of a topic, or lost its last.
  void count_topic(const std::string& topic, bool added);

  // Call this after inputs, every 100 ms, and when entries were applied while holds() is true.
  void advance(Output& output);
  bool holds() const { return !order_.empty(); }

 private:
  struct Peer {
    Member member;
    ReliableLink link;
    uint64_t run = 0;
    uint64_t echoed = 0;     // the last probe that it has answered
    Monotonic probed_at{0};  // when that probe was made
    bool confirms = false;
    bool needs_summary = true;
    std::optional<TopicFilter> topics = std::nullopt;  // unknown: it gets everything
  };
  struct Spreading {
    Monotonic since{0};
    std::vector<std::pair<raft::NodeId, uint64_t>> ends;  // of its item in the awaited links
  };
  struct Flush {
    uint64_t probe = 0;
    Monotonic since{0};
    bool everyone = false;
    std::optional<uint64_t> arrivals = std::nullopt;  // see MessageOrder; set after the echoes
  };

  Monotonic now() const { return situation_.now; }
  bool leads() const { return term_ != 0 && situation_.leads_term == term_; }
  bool has_leader() const;
  bool reaches_leader() const;
  MessageOrder::Role role() const;
  bool responds(const Peer& peer) const { return peer.member.linked && !peer.link.stalled(now()); }
  bool congested() const;
  void note_term(uint64_t term);

  BundleId send_bundle(std::string_view messages, bool awaited);
  void send_release(uint64_t term, BundleId id);
  void send_topics(Peer& peer);
  void send_probe();
  void send_summaries();
  void write_packets(Output& output);

  void read_item(Peer& peer, std::string_view item);
  void read_bundle(Peer& peer, ByteReader& reader);
  void read_release(ByteReader& reader);
  void read_echo(Peer& peer, ByteReader& reader) const;

  Flush begin_flush(bool everyone);
  bool is_echoed(const Flush& flush) const;
  bool is_spread(const Spreading& spreading) const;
  void take_bundles(Output& output);

  const uint64_t run_;
  Situation situation_;
  bool is_replica_ = false;
  std::map<raft::NodeId, Peer> peers_;
  uint64_t links_made_ = 0;
  MessageOrder order_;

  uint64_t term_ = 0;    // the latest that is known to have had a leader
  raft::NodeId leader_;  // of that term, if it is another member and was heard
  Monotonic leader_heard_at_ = -kMessageTimeout;
  std::optional<Flush> settling_;  // begins with each term
  uint64_t commit_index_ = 0;      // the highest that any member has told
  uint64_t settled_index_ = 0;     // that index when this term had settled
  uint64_t clear_term_ = 0;        // `term_` at the last advance(); 0: it was a replica then

  uint64_t last_bundle_ = 0;
  std::deque<Spreading> spreading_;

  uint64_t last_probe_ = 0;
  bool wants_probe_ = false;
  bool probes_everyone_ = false;
  std::deque<Flush> flushes_;

  std::map<std::string, uint32_t> topics_;  // with the number of loops that want each
  size_t topic_bytes_ = 0;
  bool tells_topics_ = true;  // false while they are too many
  bool told_confirms_ = true;
};

}  // namespace kvorum::server
