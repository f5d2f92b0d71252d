// ClusterTime: the time that stamps log entries and by which deadlines are judged. The leader
// decides it. It advances with the leader's monotonic clock, and is gradually steered towards the
// wall clock that a majority of the voters has reached. So one wrong clock neither expires keys nor
// keeps them. The time never goes back or stops for long, and a new leader continues it. Owned by
// the raft stage.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "base/clock.h"
#include "peer/messages.h"
#include "raft/core.h"
#include "replica/note.h"
#include "replica/published_time.h"

namespace kvorum::replica {

class ClusterTime {
 public:
  // Sends a one-way note to another member.
  using Tell = std::function<void(raft::NodeId to, Note note)>;

  ClusterTime(const raft::Core& core, const Clock& clock, PublishedTime& published, Tell tell);

  // Stamps entries. On a follower this is an estimate, from which it continues if it is elected.
  UnixMillis now() const { return published_.at(clock_.monotonic()); }
  // False while this node can't tell how long all nodes were down. The time may still jump ahead,
  // so nothing may be stamped. A leader finds out as soon as a majority has sent its clocks.
  bool known() const { return known_; }

  // Called on every tick of the raft stage, and after every change of leader.
  void advance();
  void leader_changed();
  // For the leader: sends its time to a member.
  void tell(raft::NodeId member);
  // For the others: the leader has sent its time.
  void follow(UnixMillis leaders_time);
  //   note = "time" <cluster time in ms>     from the leader
  //        | "clock" <wall clock in ms>      to the leader
  void heard(raft::NodeId from, const Note& note);

 private:
  void tell_others();
  void lead();
  void agree();
  void publish_lag();
  int64_t own_wall_us() const;
  int64_t stamped_us() const;
  int64_t agreed_us() const;
  int64_t wall_us_of(raft::NodeId voter, Monotonic now) const;
  bool knows_clocks(Monotonic now) const;
  int64_t now_us(Monotonic now) const { return now.count() / 1000 + offset_us_; }
  void steer(int64_t target_us, Monotonic now);
  void jump(int64_t target_us, Monotonic now);

  const raft::Core& core_;
  const Clock& clock_;
  PublishedTime& published_;
  const Tell tell_;

  int64_t offset_us_;
  Monotonic steered_;     // when the offset was last corrected
  bool known_ = false;    // received the cluster time, or a majority's clocks, since the start
  bool follows_ = false;  // the current leader has sent its time
  std::map<raft::NodeId, int64_t> wall_offsets_us_;  // wall clock minus this monotonic clock
  Monotonic told_{0};
  Monotonic led_since_{0};
  raft::Term term_;  // of the last known leader
};

}  // namespace kvorum::replica
