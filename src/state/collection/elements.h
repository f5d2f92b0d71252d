// Elements: the members of hashes, sets and sorted sets, each with a value. Works on the value of
// the key's row, and on the collection's body if it is large. A collection is *compact* while Redis
// would keep it in one piece, and so in a certain order; see elements_order.cc.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "base/function_ref.h"
#include "state/collection/body.h"
#include "state/collection/row_batch.h"
#include "state/collection/stored.h"

namespace kvorum::command {

inline constexpr uint64_t kMemberPlaces = uint64_t{1} << 48;
// From 1 on, because 0 is the cursor that begins a scan.
uint64_t place_of_member(std::string_view member);

// A member on its way from one collection to another, so that its hash is not computed again.
struct PlacedMember {
  std::string_view name;
  uint64_t known_place = 0;  // 0: not known

  uint64_t place() const { return known_place != 0 ? known_place : place_of_member(name); }
};

// Elements::due() of a stored value.
UnixMillis due_of(std::string_view stored);

//   content = count:u8 note:varint (member value)*             packed strings
//   rest    = note:varint [next-number:varint]                 if rows may have numbers
//   note    = due of a hash | 1 for a set that got a member other than an integer | 0
//   body    = 'm' place:48 bits, big-endian, member -> [0x80 0x00 number:varint] value
//
// The place is a hash of the member. The order by place allows SCAN to continue anywhere, and
// selects random members. No value of a hash or set begins with the two bytes before a number.
class Elements {
 public:
  // Only matters for changes and for the order. A small sorted set is stored by its values in byte
  // order, and by members where the values are equal.
  enum class Kind : uint8_t { kHash, kSet, kSortedSet };

  // `stored` is the value of the key's row; empty for a key that does not exist. A small collection
  // is not copied before the first change: call own() if the keyspace is used for something else
  // first.
  Elements(Keyspace& keys, std::string_view stored, Kind kind = Kind::kHash);
  void own();
  // Lets this object exceed kSmallBytesMax without becoming large.
  void ignore_size() { ignores_size_ = true; }

  uint64_t count() const { return count_; }
  bool is_large() const { return body_.has_value(); }
  // Whether the collection knows the order in which its elements were added.
  bool keeps_order() const { return !body_ || next_number_ != 0; }
  // A time that belongs to the collection; 0: none. See Hash.
  UnixMillis due() const { return due_; }
  void set_due(UnixMillis due) { due_ = due; }
  Keyspace& keys() { return keys_; }
  // Only for a large collection.
  Body& body() { return *body_; }
  // What the key's row must hold after changes.
  std::string stored() const;

  // Like Keyspace::expect().
  void expect(std::span<const std::string_view> members, size_t step = 1);
  // The value is valid until the next call on this object or the keyspace.
  std::optional<std::string_view> find(std::string_view member) { return find_placed({member}); }
  std::optional<std::string_view> find_placed(const PlacedMember& member);
  // Returns whether the member is new. `value` must not point into these elements.
  bool put(std::string_view member, std::string_view value);
  bool erase(std::string_view member);
  // The same for callers that have just looked the member up. `is_new`: it did not exist.
  void put_found(std::string_view member, std::string_view value, bool is_new);
  void erase_found(std::string_view member);

  // Faster ways to add members that are new, or to erase members that exist. Call flush() before
  // anything else.
  void add_later(std::string_view member, std::string_view value) {
    add_placed_later({member}, value);
  }
  void add_placed_later(const PlacedMember& member, std::string_view value);
  void erase_later(std::string_view member);
  void flush();

  // Only for a large collection.
  void erase_if(const FunctionRef<bool(std::string_view member, std::string_view value)>& selects);

  // Every element, until `visit` returns false. `visit` must not change the collection.
  using Visit = FunctionRef<bool(std::string_view member, std::string_view value)>;
  void for_each(const Visit& visit);
  // The same, but a compact collection has Redis' order.
  void for_each_in_order(const Visit& visit);
  // A compact set has Redis' order.
  void for_each_placed(const FunctionRef<bool(const PlacedMember&, std::string_view value)>& visit);
  // Visits at least `count` elements from `cursor` on, if there are so many. Returns the cursor for
  // the next call, and 0 after the last one. An element that exists throughout all calls is visited
  // exactly once. The first call visits all of a compact collection.
  uint64_t scan(uint64_t cursor, uint64_t count, const Visit& visit);
  // About how many elements that call reads.
  uint64_t scan_size(uint64_t cursor, uint64_t count) const;

  using Element = std::pair<std::string, std::string>;
  // Some element. nullopt if there is none, or if the view is lost.
  std::optional<Element> random();
  // Visits `count` different elements, or all if there are fewer, until `visit` returns false.
  void sample(uint64_t count, const Visit& visit);
  // Only for a large collection without an order: erases the elements that sample() would visit,
  // and visits each of them afterwards.
  void erase_sample(uint64_t count, const FunctionRef<bool(std::string_view member)>& visit);
  // Only for a large collection: the elements whose places are in a range.
  using VisitPlaced =
      FunctionRef<void(uint64_t place, std::string_view member, std::string_view value)>;
  void for_each_between(uint64_t first_place, uint64_t end_place, const VisitPlaced& visit);

 private:
  // Where a member of a small collection is.
  struct Place {
    size_t begin = 0;
    size_t value_at = 0;
    size_t end = 0;
    std::string_view value;
  };
  std::optional<Place> place_of(std::string_view member) const;
  size_t sorted_place(std::string_view member, std::string_view value) const;
  bool put_small(std::string_view member, std::string_view value);
  bool put_large(std::string_view member, std::string_view value);
  void add_small(std::string_view member, std::string_view value);
  void sort_small();
  void grow_if_full();
  void for_each_from_random(const Visit& visit);
  bool is_drawn(uint64_t count) const;
  void draw(uint64_t count, const Visit& visit);
  void select(uint64_t count, const Visit& visit);
  // Like for_each(), but values come with their numbers.
  void for_each_row(const Visit& visit);
  std::string_view value_in(std::string_view row_value) const {
    if (has_numbers_) take_number(row_value);
    return row_value;
  }

  // In elements_order.cc.
  static uint64_t take_number(std::string_view& row_value);
  bool is_compact_with(std::string_view member, std::string_view value) const;
  bool note_first_word(std::string_view member);
  void sort_integers();
  void begin_numbers();
  std::string_view row_value(std::string_view member, std::string_view value, bool is_new);
  bool may_reorder() const;
  bool visit_reordered(const Visit& visit);
  bool visit_sorted(const Visit& visit);

  Keyspace& keys_;
  const Kind kind_;
  std::string_view content_;  // of a small collection
  std::string owned_;         // what `content_` refers to after own()
  std::optional<Body> body_;
  uint64_t count_ = 0;
  UnixMillis due_ = 0;
  uint64_t next_number_ = 0;   // 0: rows get no numbers
  uint64_t found_number_ = 0;  // of the row that was looked up last
  std::string numbered_;       // what row_value() refers to
  bool has_numbers_ = false;   // never changes for a body
  bool has_words_ = false;     // see `note`
  bool is_owned_ = false;
  bool ignores_size_ = false;
  bool unsorted_ = false;  // until flush()
  RowBatch added_;
  RowBatch erased_;
};

}  // namespace kvorum::command
