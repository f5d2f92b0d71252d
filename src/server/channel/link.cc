#include "server/channel/link.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "base/bytes.h"

namespace kvorum::server {

namespace {

// Packets share a connection with entries, and must not displace them.
constexpr uint64_t kLinkWindowBytes = 4 << 20;
constexpr size_t kLinkPacketBytes = 256 << 10;
constexpr uint64_t kLinkKeptBytesMax = 128 << 20;
constexpr uint64_t kStalledLinkKeptBytesMax = 16 << 20;
constexpr std::chrono::seconds kLinkKeptFor{60};
constexpr std::chrono::seconds kSilentLinkKeptFor{10};
constexpr std::chrono::milliseconds kBusyLinkPeriod{50};
constexpr std::chrono::milliseconds kIdleLinkPeriod{250};

// Keeps sums of times from overflowing, whatever a packet says.
Monotonic link_time(uint64_t nanoseconds) {
  return Monotonic(static_cast<int64_t>(std::min(nanoseconds, uint64_t{1} << 61)));
}

}  // namespace

void ReliableLink::add(Item item, Monotonic now) {
  if (acknowledged_ == end_) progress_at_ = now;
  const uint64_t begin = std::exchange(end_, end_ + item->size());
  kept_.push_back({std::move(item), begin, now});
}

bool ReliableLink::stalled(Monotonic now) const {
  return acknowledged_ < end_ && now - progress_at_ >= kMessageTimeout;
}

bool ReliableLink::congested() const {
  return end_ - acknowledged_ > kLinkWindowBytes;
}

bool ReliableLink::may_send_item() const {
  return sent_items_ < kept_.size() && kept_[sent_items_].begin < acknowledged_ + kLinkWindowBytes;
}

// A packet without items also shows the receiver that earlier ones were lost.
bool ReliableLink::has_packet(Monotonic now) const {
  if (urgent_ || may_send_item()) return true;
  if (owes_answer_ || acknowledged_ < end_) return now - written_at_ >= kBusyLinkPeriod;
  return now - written_at_ >= kIdleLinkPeriod;
}

void ReliableLink::write(std::string& packet, Monotonic now) {
  ByteWriter writer(packet);
  const uint64_t first = sent_items_ < kept_.size() ? kept_[sent_items_].begin : end_;
  for (const uint64_t field : {id_, static_cast<uint64_t>(now.count()), round_, oldest(), first,
                               end_, acknowledged_, other_id_, received_, gap_round_}) {
    writer.varint(field);
  }
  while (may_send_item() && packet.size() < kLinkPacketBytes) {
    writer.string(*kept_[sent_items_++].item);
  }
  written_at_ = now;
  told_received_ = received_;
  urgent_ = owes_answer_ = false;
}

void ReliableLink::drop_oldest() {
  kept_.pop_front();
  if (sent_items_ > 0) --sent_items_;
}

// The oldest item does not count, so that a single message may have any size.
void ReliableLink::trim(Monotonic now) {
  // A large item on a narrow link stalls it too.
  const bool gone = stalled(now) && silent(now);
  const std::chrono::seconds age_max = gone ? kSilentLinkKeptFor : kLinkKeptFor;
  const uint64_t bytes_max = gone ? kStalledLinkKeptBytesMax : kLinkKeptBytesMax;
  while (kept_.size() > 1 && end_ - kept_[1].begin > bytes_max) drop_oldest();
  while (!kept_.empty() && now - kept_.front().added_at > age_max) drop_oldest();
}

std::optional<ReliableLink::Arrival> ReliableLink::read(std::string_view packet,
                                                        Monotonic arrived_at) {
  ByteReader reader(packet);
  const uint64_t id = reader.varint();
  const uint64_t sent_ns = reader.varint();
  const uint64_t round = reader.varint();
  const uint64_t other_oldest = reader.varint();
  uint64_t position = reader.varint();
  const uint64_t other_end = reader.varint();
  const uint64_t other_acknowledged = reader.varint();
  const bool knows_us = reader.varint() == id_;
  const uint64_t received = reader.varint();
  const uint64_t gap_round = reader.varint();
  if (!reader.ok() || (knows_us && received > end_)) return std::nullopt;
  if (knows_us) note_acknowledged(received, gap_round, arrived_at);

  Arrival arrival;
  arrival.is_new = std::exchange(other_id_, id) != id;
  if (arrival.is_new) received_ = told_received_ = 0;
  note_clock(sent_ns, arrived_at, arrival.is_new);
  arrival.missed = received_ < other_oldest;
  received_ = std::max(received_, other_oldest);
  const bool has_gap = position > received_;
  urgent_ |= arrival.is_new || (has_gap && gap_round_ != round);
  gap_round_ = has_gap ? round : 0;
  while (!has_gap && !reader.done()) {
    const std::string_view item = reader.string();
    if (!reader.ok()) break;
    position += item.size();
    if (position <= received_) continue;
    received_ = position;
    arrival.items.push_back(item);
  }
  arrival.complete = received_ == other_end;
  owes_answer_ |= other_acknowledged < other_end;
  urgent_ |= received_ - told_received_ >= kLinkPacketBytes;
  return arrival;
}

void ReliableLink::note_acknowledged(uint64_t received, uint64_t gap_round, Monotonic now) {
  if (received > acknowledged_) {
    acknowledged_ = received;
    progress_at_ = now;
  }
  while (!kept_.empty() && kept_.front().begin < acknowledged_) drop_oldest();
  if (gap_round != round_) return;
  ++round_;
  sent_items_ = 0;
}

// No packet arrives before it was sent. Old samples are forgotten, because a clock may stand still.
void ReliableLink::note_clock(uint64_t sent_ns, Monotonic arrived_at, bool is_new) {
  constexpr int64_t kTimePerDrift = 10'000;
  constexpr std::chrono::seconds kPeriod{2};
  const Monotonic sample = arrived_at - link_time(sent_ns);
  const Monotonic drift = (arrived_at - std::exchange(sampled_at_, arrived_at)) / kTimePerDrift;
  offset_ = is_new ? sample : std::min(offset_ + drift, sample);
  period_offset_ = is_new ? sample : std::min(period_offset_ + drift, sample);
  if (arrived_at - period_began_ < kPeriod) return;
  offset_ = std::exchange(period_offset_, sample);
  period_began_ = arrived_at;
}

Monotonic ReliableLink::latest(uint64_t other_ns) const {
  return link_time(other_ns) + offset_;
}

}  // namespace kvorum::server
