// WaitingLines: tracks the clients in blocking writes, by key, across all client loops of the
// cluster, and picks the next one to serve. It does no I/O. Used by the loop's thread only.
//
// The tries of one loop reach the log in the order in which they are sent, but those of different
// loops race. So a waiter behind one of another loop is only tried if the key has enough for both.
// The lines only decide when to try. The log decides who gets an element.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/string_hash.h"

namespace kvorum::server {

class WaitingLines {
 public:
  static constexpr uint64_t kTakesAll = uint64_t{1} << 32;

  struct Ticket {
    uint64_t number = 0;  // a hybrid logical clock, in microseconds; unique in its loop
    uint64_t loop = 0;    // unique in the cluster, and new at every start
    constexpr auto operator<=>(const Ticket&) const = default;
  };
  struct Demand {
    std::vector<std::string> keys;
    // A key has one line for each queue, such as list elements or the entries for a consumer group.
    std::string queue;
    uint64_t takes = 1;      // elements, at most; 1 to kTakesAll
    bool puts_back = false;  // a move within one list
  };
  // How many elements a key has for a line.
  struct Supply {
    uint64_t stored = 0;
    uint64_t expected = 0;  // after this loop's writes in flight; at least `stored`
  };
  // The permission to try a waiter of this loop.
  struct Offer {
    uint64_t number = 0;
    uint64_t claim = 0;       // how many elements it will take away
    bool optimistic = false;  // the stored elements are not enough for it
  };

  // `on_move` is called with each key at which a waiter of this loop may have moved up.
  WaitingLines(uint64_t loop, std::function<void(const std::string&)> on_move)
      : loop_(loop), on_move_(std::move(on_move)) {}

  uint64_t loop() const { return loop_; }
  // Adds a waiter of this loop behind all known ones, whatever the clock says. Returns its number.
  uint64_t join(Demand demand, uint64_t wall_us);
  // These two do nothing if they are repeated.
  void add(Ticket ticket, Demand demand);
  void remove(Ticket ticket);
  // Without repeated keys. Valid until the waiter is removed.
  const Demand& demand(uint64_t number) const { return own(number).demand; }

  // Whether anybody waits for the key, except in a try that is expected to succeed.
  bool is_awaited(std::string_view key) const;
  // For the waiter that joined last: whether its lines have nobody else, or only tries with an
  // offer.
  bool is_alone(uint64_t number) const;
  bool is_next(uint64_t number) const;
  // For any waiter of this loop that is not being tried: whether nobody is ahead of it in the lines
  // of its keys other than `key`.
  bool leads_other_lines(uint64_t number, std::string_view key) const;
  // For the waiter that joined last, in constant time. `key` is an index into its keys.
  std::optional<Offer> offer_to_last(uint64_t number, size_t key, Supply supply) const;

  // For each line of the key, the first waiter of this loop that is not being tried.
  std::vector<uint64_t> first_idle(std::string_view key) const;
  // Whom to try now, in this order. The line must exist.
  std::vector<Offer> offers(const std::string& key, const std::string& queue, Supply supply) const;

  void begin_try(Offer offer, const std::string& key);
  // A try without an offer will probably find nothing, so nobody may pass its waiter meanwhile.
  void begin_probe(uint64_t number);
  // The try or probe has found nothing. The waiter has its old place.
  void end_try(uint64_t number);

 private:
  struct Entry;
  struct Line {
    std::map<Ticket, const Entry*> places;  // all members but the tries with an offer
    uint64_t demanded = 0;                  // by `places`
    uint64_t claimed = 0;                   // by tries for this key
    std::set<uint64_t> idle;                // the waiters of this loop that are not being tried
    size_t members = 0;
  };
  struct Entry {
    Demand demand;
    std::vector<Line*> lines;  // one for each key
    Line* tried_at = nullptr;
    uint64_t claim = 0;
  };

  const Entry& own(uint64_t number) const { return entries_.at({number, loop_}); }
  void take_places(Ticket ticket, const Entry& entry) const;
  void release(Ticket ticket, Entry& entry) const;

  const uint64_t loop_;
  const std::function<void(const std::string&)> on_move_;
  uint64_t last_number_ = 0;  // the highest of any loop
  std::map<Ticket, Entry> entries_;
  std::unordered_map<std::string, std::map<std::string, Line>, StringHash, std::equal_to<>> keys_;
};

}  // namespace kvorum::server
