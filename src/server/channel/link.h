// ReliableLink: carries items to and from one member, in order and exactly once, in packets that
// may be lost. Items that the member does not take in time are dropped, and the member learns that.
// It also relates the member's clock to ours. No I/O; used by one thread.
//
//   packet = id sent_at round oldest first end acknowledged other_id received gap_round item:bytes*
//
// Numbers are varints. Positions count the bytes of all items so far. A receiver that finds a gap
// names the round in which it did, and the sender starts a new round at `received`.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "server/channel/bundle.h"

namespace kvorum::server {

class ReliableLink {
 public:
  using Item = std::shared_ptr<const std::string>;  // never empty
  struct Arrival {
    std::vector<std::string_view> items;  // point into the packet
    bool is_new = false;                  // the other end has started anew
    bool missed = false;                  // items before these will never arrive
    bool complete = false;                // the other end had no further items
  };

  // `id` is not 0, and differs from that of every earlier link to this member.
  explicit ReliableLink(uint64_t id) : id_(id) {}

  void add(Item item, Monotonic now);
  uint64_t end() const { return end_; }
  uint64_t acknowledged() const { return acknowledged_; }
  // The member has acknowledged nothing for too long, so nobody should wait for it.
  bool stalled(Monotonic now) const;
  // No packet has come for so long that the member may have given up waiting for an echo.
  bool silent(Monotonic now) const {
    return now - sampled_at_ >= Monotonic(kMessageTimeout) * 3 / 4;
  }
  bool congested() const;

  void acknowledge_now() { urgent_ = true; }
  // An idle link also sends packets.
  bool has_packet(Monotonic now) const;
  // Whether both ends have everything, and know it.
  bool is_settled() const { return !urgent_ && !owes_answer_ && acknowledged_ == end_; }
  void write(std::string& packet, Monotonic now);
  // Drops items that are too old or too many.
  void trim(Monotonic now);

  // Nothing if the packet is malformed.
  std::optional<Arrival> read(std::string_view packet, Monotonic arrived_at);
  // The latest time on our clock at which the member's clock may have shown these nanoseconds.
  Monotonic latest(uint64_t other_ns) const;

 private:
  struct Kept {
    Item item;
    uint64_t begin = 0;
    Monotonic added_at{0};
  };

  uint64_t oldest() const { return kept_.empty() ? end_ : kept_.front().begin; }
  bool may_send_item() const;
  void drop_oldest();
  void note_acknowledged(uint64_t received, uint64_t gap_round, Monotonic now);
  void note_clock(uint64_t sent_ns, Monotonic arrived_at, bool is_new);

  uint64_t id_;
  std::deque<Kept> kept_;
  size_t sent_items_ = 0;  // of `kept_`, in this round
  uint64_t end_ = 0;
  uint64_t acknowledged_ = 0;
  uint64_t round_ = 1;
  Monotonic progress_at_{0};
  Monotonic written_at_{0};
  bool urgent_ = true;

  uint64_t other_id_ = 0;
  uint64_t received_ = 0;
  uint64_t gap_round_ = 0;  // 0: no gap
  uint64_t told_received_ = 0;
  bool owes_answer_ = false;

  // Our clock minus the member's is at most this: what the fastest recent packet has shown.
  Monotonic offset_{0};
  Monotonic period_offset_{0};  // the same since `period_began_`
  Monotonic period_began_{0};
  Monotonic sampled_at_{0};
};

}  // namespace kvorum::server
