// WaiterExchange: keeps the WaitingLines of all client loops of a cluster alike. It writes notes
// about this loop's waiters for all other loops, and reads theirs. It does no I/O, and its time is
// counted in ticks. Used by the loop's thread only.
//
// Notes may be lost. A loop's waiters are forgotten if one of its notes is missing, or if it is
// silent, lags or cannot write. Once it is well again, it is asked to repeat them.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "server/client/waiting/waiting_lines.h"

namespace kvorum::server {

class WaiterExchange {
 public:
  static constexpr uint64_t kSilentTicksMax = 10;

  explicit WaiterExchange(WaitingLines& lines) : lines_(lines) {}

  // For waiters of this loop. Both may be repeated. Retract a waiter before it leaves the lines.
  void announce(uint64_t number);
  void retract(uint64_t number);

  // `applied` is always this node's applied index. `able`: this loop can serve its waiters.
  std::vector<std::string> take_notes(uint64_t applied, bool able);
  void receive(std::string_view note);
  void tick(uint64_t applied);

  // A waiter that was served elsewhere keeps its place until this node has applied its write.
  // Otherwise its element would seem to be there for the next waiter.
  void catch_up(uint64_t applied);
  bool is_behind() const { return !departures_.empty(); }

 private:
  struct OtherLoop {
    uint64_t sequence = 0;  // of its next note
    uint64_t heard_at = 0;
    std::set<uint64_t> waiters;
  };

  bool read_records(ByteReader& reader, uint64_t loop, uint64_t applied);
  void forget(uint64_t loop);

  WaitingLines& lines_;
  uint64_t ticks_ = 0;
  std::array<uint64_t, kSilentTicksMax> applied_at_{};  // a ring, by tick

  uint64_t sequence_ = 0;
  std::set<uint64_t> told_;
  std::set<uint64_t> joined_;  // since the last note, like `left_`
  std::vector<uint64_t> left_;
  bool asked_ = false;  // to repeat all waiters
  bool beat_due_ = false;

  std::map<uint64_t, OtherLoop> others_;
  std::set<uint64_t> unknown_;                                // the loops to ask
  std::multimap<uint64_t, WaitingLines::Ticket> departures_;  // by log index
};

}  // namespace kvorum::server
