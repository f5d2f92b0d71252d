// ReadRequests: the requests for a read index that the core has not answered yet. Client loops make
// them for their reads, and a follower makes its own to learn how current it is. Owned by the raft
// stage.
#pragma once

#include <deque>
#include <optional>

#include "replica/consensus/cluster_time.h"
#include "replica/consensus/read_polls.h"
#include "replica/consensus/stage_part.h"

namespace kvorum::replica {

class ReadRequests : private ActingPart {
 public:
  ReadRequests(const StageContext& stage, ClusterTime& time, ReadPolls& polls)
      : ActingPart(stage), time_(time), polls_(polls) {}

  // `loop` gets the answer together with `context`. With `lease`, the leader lease is sufficient.
  void ask(std::optional<uint32_t> loop, uint64_t context, bool lease);
  void answer(uint64_t core_context, bool granted, raft::Index index);

  void tick();
  // The link to `peer` has come up, so what was sent before may have been lost.
  void linked(raft::NodeId peer);
  void leader_changed() { freshness_.reset(); }
  // A moment at which everything that was committed is now applied here. Each is returned once.
  std::optional<Monotonic> take_freshness();

  // Called for every message that the core sends, and for every one that it is about to receive.
  void add_time(raft::Envelope& envelope);
  void take_time(const raft::Envelope& envelope);

 private:
  struct PendingRead {
    uint64_t core_context = 0;
    std::optional<uint32_t> loop;  // empty: the stage itself asked, to know how current it is
    uint64_t context = 0;
    bool lease = false;
    Monotonic asked{0};
    uint64_t sent_tick = 0;
  };
  // The leader granted a read point that was requested at `asked`. Once `index` is applied here,
  // this node has everything that was committed at that moment.
  struct Freshness {
    raft::Index index;
    Monotonic asked{0};
  };

  void ask_again(uint64_t waited_ticks_min);
  void ask_for_freshness();
  raft::Index with_grace(raft::Index index) const;

  ClusterTime& time_;
  ReadPolls& polls_;

  std::deque<PendingRead> pending_reads_;
  uint64_t last_read_context_ = 0;
  std::optional<Freshness> freshness_;
  uint64_t freshness_asked_tick_ = 0;
};

}  // namespace kvorum::replica
