// Which key serves a client that waits for several. As in Redis 7.0 (handleClientsBlockedOnKeys),
// it is the key that got its elements first. Among the keys that had elements when the client
// arrived, the order of its arguments decides.

#include <algorithm>
#include <utility>

#include "command/table.h"
#include "server/client/waiting/blocked_writes.h"

namespace kvorum::server {

namespace {

// An optimistic try names all keys of its waiter.
constexpr size_t kKeysOfOptimisticTryMax = 64;

}  // namespace

// False: the waiter may be served by another key. Those behind it wait as well.
bool BlockedWrites::may_try(const std::string& key, Offer offer) {
  const std::vector<std::string>& names = lines_.demand(offer.number).keys;
  if (names.size() == 1) return true;
  const auto is_unsettled = [&](const std::string& other) {
    return other != key && keys_.find_taken(other)->unsettled_batch > writes_.answered().batch;
  };
  const bool allowed = offer.optimistic ? names.size() <= kKeysOfOptimisticTryMax &&
                                              lines_.leads_other_lines(offer.number, key) &&
                                              std::ranges::none_of(names, is_unsettled)
                                        : !has_earlier_key(key, offer.number);
  if (allowed) return true;
  short_.insert(key);
  if (offer.optimistic)
    keys_.find_taken(key)->unsettled_batch =
        std::max(fed_batch_, keys_.find_taken(key)->unsettled_batch);
  return false;
}

bool BlockedWrites::has_earlier_key(const std::string& key, uint64_t number) {
  using Rank = std::pair<EventId, size_t>;
  const Taker& taker = takers_.at(number);
  const std::vector<std::string>& names = lines_.demand(number).keys;
  const auto own = static_cast<size_t>(std::ranges::find(names, key) - names.begin());
  bool found = false;
  const bool whole = reader_.look([&](const command::DataView& view) {
    command::Keyspace keys(view, reader_.now(loop_.now()), 0);
    // Lists and sorted sets only exist while they have elements.
    const auto rank_of = [&](size_t i) -> std::optional<Rank> {
      const auto header = keys.find_header(names[i], command::Keyspace::Miss::kQuiet);
      if (!header) return std::nullopt;
      const EventId ready = header->type == storage::ValueType::kStream
                                ? keys_.find_taken(names[i])->first_entry.value_or(header->modified)
                                : header->created;
      return Rank{std::max(ready, taker.since), i};
    };
    const std::optional<Rank> rank = rank_of(own);
    found = false;
    for (size_t i = 0; rank && i < names.size() && !found; ++i) {
      const std::optional<Rank> other = i == own ? std::nullopt : rank_of(i);
      found = other && *other < *rank && blocking(taker).serves(keys, taker.args, names[i]) > 0;
    }
  });
  return whole && found;
}

// Before an optimistic try, the log may have writes to the other keys that this node has not seen.
// So the try has these keys first.
std::vector<std::string> BlockedWrites::words_of_try(const std::string& key, Offer offer) const {
  const Taker& taker = takers_.at(offer.number);
  std::vector<std::string> names = lines_.demand(offer.number).keys;
  if (!offer.optimistic || names.size() == 1) return blocking(taker).with_key(taker.args, key);
  std::erase(names, key);
  std::vector<std::string> words = taker.words;
  const std::vector<std::string_view> places = command::keys_of(*taker.spec, taker.args);
  const auto is_first = [&](std::string_view arg) { return arg.data() == places.front().data(); };
  auto word = words.begin() + (std::ranges::find_if(taker.args, is_first) - taker.args.begin());
  for (size_t i = 0; i < places.size(); ++i) *word++ = i < names.size() ? names[i] : key;
  return words;
}

}  // namespace kvorum::server
