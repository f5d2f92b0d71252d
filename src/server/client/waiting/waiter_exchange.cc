#include "server/client/waiting/waiter_exchange.h"

#include <utility>

namespace kvorum::server {

namespace {

// Numbers are varints, and strings have their length in front.
//
//   note   = (kChanges | kAll) loop sequence applied record* | (kUnable | kRepeat) loop
//   record = number takes queue count key*        a client waits
//          | number 0                             it no longer does
//
// kAll needs no earlier note. kRepeat names the loop that is asked, and the others their sender.
enum class WaiterNote : uint8_t { kChanges, kAll, kUnable, kRepeat };

constexpr uint64_t kWaiterBeatTicks = 2;
// Together they stay below the size up to which notes keep their order (channel/note.h).
constexpr size_t kWaiterNoteFullBytes = 24 << 10;
constexpr size_t kAnnouncedBytesMax = 32 << 10;
constexpr size_t kDeparturesMax = 100'000;
constexpr uint64_t kTicketNumberMax = uint64_t{1} << 63;

std::string begin_waiter_note(WaiterNote kind, uint64_t loop) {
  std::string note(1, static_cast<char>(kind));
  ByteWriter(note).varint(loop);
  return note;
}

}  // namespace

void WaiterExchange::announce(uint64_t number) {
  constexpr size_t kLengthBytes = 3;
  const WaitingLines::Demand& demand = lines_.demand(number);
  size_t bytes = demand.queue.size();
  for (const std::string& key : demand.keys) bytes += kLengthBytes + key.size();
  if (bytes <= kAnnouncedBytesMax && !told_.contains(number)) joined_.insert(number);
}

void WaiterExchange::retract(uint64_t number) {
  joined_.erase(number);
  if (told_.erase(number) > 0) left_.push_back(number);
}

std::vector<std::string> WaiterExchange::take_notes(uint64_t applied, bool able) {
  std::vector<std::string> notes;
  const bool beats = std::exchange(beat_due_, false);
  if (beats) {
    for (const uint64_t loop : std::exchange(unknown_, {})) {
      notes.push_back(begin_waiter_note(WaiterNote::kRepeat, loop));
    }
    if (std::exchange(asked_, false)) joined_.merge(told_);
  }
  if (joined_.empty() && left_.empty() && (!beats || told_.empty())) return notes;
  if (!able) {
    // The next note that the others accept has all waiters.
    if (!told_.empty() || !left_.empty()) {
      notes.push_back(begin_waiter_note(WaiterNote::kUnable, lines_.loop()));
    }
    ++sequence_;
    joined_.merge(told_);
    left_.clear();
    return notes;
  }
  const auto begin_note = [&](WaiterNote kind) {
    ByteWriter writer(notes.emplace_back(begin_waiter_note(kind, lines_.loop())));
    writer.varint(sequence_++);
    writer.varint(applied);
  };
  const auto begin_record = [&](uint64_t number, uint64_t takes) {
    if (notes.back().size() >= kWaiterNoteFullBytes) begin_note(WaiterNote::kChanges);
    ByteWriter writer(notes.back());
    writer.varint(number);
    writer.varint(takes);
    return writer;
  };
  begin_note(told_.empty() ? WaiterNote::kAll : WaiterNote::kChanges);
  for (const uint64_t number : joined_) {
    const WaitingLines::Demand& demand = lines_.demand(number);
    ByteWriter writer = begin_record(number, demand.takes);
    writer.string(demand.queue);
    writer.varint(demand.keys.size());
    for (const std::string& key : demand.keys) writer.string(key);
  }
  for (const uint64_t number : left_) begin_record(number, 0);
  told_.merge(joined_);
  left_.clear();
  return notes;
}

void WaiterExchange::receive(std::string_view note) {
  ByteReader reader(note);
  const auto kind = static_cast<WaiterNote>(reader.u8());
  const uint64_t loop = reader.varint();
  if (kind == WaiterNote::kRepeat || loop == lines_.loop()) {
    asked_ |= kind == WaiterNote::kRepeat && loop == lines_.loop();
    return;
  }
  const uint64_t sequence = reader.varint();
  const uint64_t applied = reader.varint();
  const bool lags = applied < applied_at_[(ticks_ + 1) % kSilentTicksMax];
  if (kind >= WaiterNote::kUnable || !reader.ok() || lags) return forget(loop);
  const auto known = others_.find(loop);
  if (known == others_.end() || known->second.sequence != sequence) {
    forget(loop);
    if (kind != WaiterNote::kAll) {
      unknown_.insert(loop);
      return;
    }
    unknown_.erase(loop);
  }
  OtherLoop& other = others_[loop];
  other.sequence = sequence + 1;
  other.heard_at = ticks_;
  if (!read_records(reader, loop, applied)) forget(loop);
}

// False if they are malformed.
bool WaiterExchange::read_records(ByteReader& reader, uint64_t loop, uint64_t applied) {
  std::set<uint64_t>& waiters = others_.at(loop).waiters;
  while (!reader.done()) {
    const WaitingLines::Ticket ticket{reader.varint(), loop};
    WaitingLines::Demand demand;
    demand.takes = reader.varint();
    if (reader.ok() && demand.takes == 0) {
      if (waiters.erase(ticket.number) > 0) departures_.emplace(applied, ticket);
      continue;
    }
    demand.queue = reader.string();
    for (uint64_t count = reader.varint(); count > 0 && reader.ok(); --count) {
      demand.keys.emplace_back(reader.string());
    }
    if (!reader.ok() || demand.takes > WaitingLines::kTakesAll) return false;
    if (ticket.number > kTicketNumberMax) return false;
    waiters.insert(ticket.number);
    lines_.add(ticket, std::move(demand));
  }
  return true;
}

void WaiterExchange::forget(uint64_t loop) {
  const auto found = others_.find(loop);
  if (found == others_.end()) return;
  for (const uint64_t number : found->second.waiters) lines_.remove({number, loop});
  others_.erase(found);
}

void WaiterExchange::catch_up(uint64_t applied) {
  while (is_behind() &&
         (departures_.begin()->first <= applied || departures_.size() > kDeparturesMax)) {
    lines_.remove(departures_.begin()->second);
    departures_.erase(departures_.begin());
  }
}

void WaiterExchange::tick(uint64_t applied) {
  applied_at_[++ticks_ % kSilentTicksMax] = applied;
  beat_due_ |= ticks_ % kWaiterBeatTicks == 0;
  for (auto next = others_.begin(); next != others_.end();) {
    const auto other = next++;
    if (ticks_ - other->second.heard_at > kSilentTicksMax) forget(other->first);
  }
}

}  // namespace kvorum::server
