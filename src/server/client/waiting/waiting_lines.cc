#include "server/client/waiting/waiting_lines.h"

#include <algorithm>

namespace kvorum::server {

namespace {

// `ahead` elements belong to earlier waiters. `races`: the try may reach the log before theirs.
std::optional<WaitingLines::Offer> offer_behind(uint64_t ahead, bool races, uint64_t number,
                                                const WaitingLines::Demand& demand,
                                                WaitingLines::Supply supply) {
  if (races ? supply.stored < ahead + demand.takes : supply.expected <= ahead) return std::nullopt;
  const uint64_t claim = demand.puts_back ? 0 : std::min(demand.takes, supply.expected - ahead);
  return WaitingLines::Offer{number, claim, supply.stored <= ahead};
}

}  // namespace

uint64_t WaitingLines::join(Demand demand, uint64_t wall_us) {
  add({std::max(last_number_ + 1, wall_us), loop_}, std::move(demand));
  return last_number_;
}

void WaitingLines::add(Ticket ticket, Demand demand) {
  const auto [found, is_new] = entries_.try_emplace(ticket);
  if (!is_new) return;
  last_number_ = std::max(last_number_, ticket.number);
  Entry& entry = found->second;
  entry.demand = std::move(demand);
  for (std::string& key : std::exchange(entry.demand.keys, {})) {
    Line& line = keys_[key][entry.demand.queue];
    const bool named_twice = !line.places.try_emplace(ticket, &entry).second;
    if (named_twice) continue;
    ++line.members;
    entry.lines.push_back(&line);
    entry.demand.keys.push_back(std::move(key));
  }
  take_places(ticket, entry);
}

void WaitingLines::take_places(Ticket ticket, const Entry& entry) const {
  for (Line* line : entry.lines) {
    line->places.try_emplace(ticket, &entry);
    line->demanded += entry.demand.takes;
    if (ticket.loop == loop_) line->idle.insert(ticket.number);
  }
}

// Gives up the claim or the places, whichever the entry has.
void WaitingLines::release(Ticket ticket, Entry& entry) const {
  if (entry.tried_at != nullptr) {
    std::exchange(entry.tried_at, nullptr)->claimed -= entry.claim;
    return;
  }
  for (Line* line : entry.lines) {
    line->places.erase(ticket);
    line->demanded -= entry.demand.takes;
    if (ticket.loop == loop_) line->idle.erase(ticket.number);
  }
}

void WaitingLines::remove(Ticket ticket) {
  const auto found = entries_.find(ticket);
  if (found == entries_.end()) return;
  Entry& entry = found->second;
  release(ticket, entry);
  for (size_t i = 0; i < entry.lines.size(); ++i) {
    if (!entry.lines[i]->idle.empty()) on_move_(entry.demand.keys[i]);
    if (--entry.lines[i]->members > 0) continue;
    const auto key = keys_.find(entry.demand.keys[i]);
    key->second.erase(entry.demand.queue);
    if (key->second.empty()) keys_.erase(key);
  }
  entries_.erase(found);
}

bool WaitingLines::is_awaited(std::string_view key) const {
  if (keys_.empty()) return false;
  const auto found = keys_.find(key);
  const auto has_places = [](const auto& named) { return !named.second.places.empty(); };
  return found != keys_.end() && std::ranges::any_of(found->second, has_places);
}

bool WaitingLines::is_alone(uint64_t number) const {
  return std::ranges::all_of(own(number).lines, [](Line* line) { return line->members == 1; });
}

bool WaitingLines::is_next(uint64_t number) const {
  return std::ranges::all_of(own(number).lines,
                             [](Line* line) { return line->places.size() == 1; });
}

bool WaitingLines::leads_other_lines(uint64_t number, std::string_view key) const {
  const Entry& entry = own(number);
  for (size_t i = 0; i < entry.lines.size(); ++i) {
    const bool leads = entry.lines[i]->places.begin()->second == &entry;
    if (!leads && entry.demand.keys[i] != key) return false;
  }
  return true;
}

std::optional<WaitingLines::Offer> WaitingLines::offer_to_last(uint64_t number, size_t key,
                                                               Supply supply) const {
  const Entry& entry = own(number);
  const Line& line = *entry.lines[key];
  const uint64_t ahead = line.claimed + line.demanded - entry.demand.takes;
  return offer_behind(ahead, line.places.size() > 1, number, entry.demand, supply);
}

std::vector<uint64_t> WaitingLines::first_idle(std::string_view key) const {
  std::vector<uint64_t> numbers;
  const auto found = keys_.find(key);
  if (found == keys_.end()) return numbers;
  for (const auto& [queue, line] : found->second) {
    if (!line.idle.empty()) numbers.push_back(*line.idle.begin());
  }
  return numbers;
}

std::vector<WaitingLines::Offer> WaitingLines::offers(const std::string& key,
                                                      const std::string& queue,
                                                      Supply supply) const {
  const Line& line = keys_.at(key).at(queue);
  std::vector<Offer> offers;
  uint64_t ahead = line.claimed;
  bool races = false;
  auto idle = line.idle.begin();
  for (const auto& [ticket, entry] : line.places) {
    if (idle == line.idle.end() || (races && ahead >= supply.stored)) break;
    if (ticket != Ticket{*idle, loop_}) {
      ahead += entry->demand.takes;
      races = true;
      continue;
    }
    const std::optional<Offer> offer = offer_behind(ahead, races, *idle++, entry->demand, supply);
    if (!offer) break;
    offers.push_back(*offer);
    ahead += offer->claim;
  }
  return offers;
}

void WaitingLines::begin_try(Offer offer, const std::string& key) {
  const Ticket ticket{offer.number, loop_};
  Entry& entry = entries_.at(ticket);
  release(ticket, entry);
  entry.tried_at = &keys_.at(key).at(entry.demand.queue);
  entry.claim = offer.claim;
  entry.tried_at->claimed += offer.claim;
}

void WaitingLines::begin_probe(uint64_t number) {
  for (Line* line : own(number).lines) line->idle.erase(number);
}

void WaitingLines::end_try(uint64_t number) {
  const Ticket ticket{number, loop_};
  Entry& entry = entries_.at(ticket);
  release(ticket, entry);
  take_places(ticket, entry);
  for (const std::string& key : entry.demand.keys) on_move_(key);
}

}  // namespace kvorum::server
