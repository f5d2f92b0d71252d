// LargeWork: notices that this node is busy with one large entry: it receives it, writes it to the
// log, or executes it. Everything else waits meanwhile, on other members too, so they are told.
// That time counts neither towards the timeouts of requests nor as a stall of the disk. Only work
// that makes progress is excused. Owned by the raft stage.
#pragma once

#include <cstdint>
#include <optional>

#include "replica/consensus/stage_part.h"

namespace kvorum::replica {

class LargeWork : private ActingPart {
 public:
  explicit LargeWork(const StageContext& stage) : ActingPart(stage) {}

  // Like Ticks::now(), but it stands still during large work.
  uint64_t patient_tick() const { return ticks_.now() - excused_ticks_; }

  // A piece of a large message has arrived.
  void receiving();
  void logging(const raft::PersistRequest& request);
  void persisted(raft::WriteToken token);
  void heard(raft::NodeId from, const Note& note);
  // Call this before anything that looks at a timeout.
  void tick();

 private:
  struct Sample {
    uint64_t tick = 0;
    uint64_t applied = 0;
    std::optional<Monotonic> processor_time;
    uint64_t store_steps = 0;
  };

  bool executes();
  void tell();
  void stay_ready();

  Sample sample_;
  bool executes_ = false;     // between the last two samples
  raft::WriteToken logging_;  // the last write with a large entry
  uint64_t logging_from_tick_ = 0;
  uint64_t logging_until_tick_ = 0;
  uint64_t piece_until_tick_ = 0;  // the next piece continues a series
  uint64_t receiving_from_tick_ = 0;
  uint64_t receiving_until_tick_ = 0;
  uint64_t heard_until_tick_ = 0;
  uint64_t next_note_tick_ = 0;
  uint64_t last_tick_ = 0;
  uint64_t applied_tick_ = 0;  // when the applied index was last seen to move
  uint64_t excused_ticks_ = 0;
  uint64_t recently_excused_ticks_ = 0;  // falls again while there is no large work
};

}  // namespace kvorum::replica
