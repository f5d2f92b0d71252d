#include "state/collection/elements.h"

#include <algorithm>
#include <set>
#include <vector>

#include "base/bytes.h"
#include "base/check.h"
#include "base/short_bytes.h"
#include "base/sip_hash.h"
#include "state/collection/packed.h"

namespace kvorum::command {
namespace {

constexpr char kMembers = 'm';
constexpr size_t kPlaceBytes = 6;
static_assert(kMemberPlaces == uint64_t{1} << (8 * kPlaceBytes));
// The same on every node, for ever: places are stored.
constexpr SipKey kPlaceKey{0x6b766f72756d2e31, 0x656c656d656e7473};
// A random place is followed by a random number of steps, because the distances between places
// differ.
constexpr uint64_t kRandomSteps = 16;
// From about how many random places a sample is taken, at most.
constexpr uint64_t kPlacesDrawnMax = 1024;

Joined row_at(uint64_t place) {
  return Joined(NumberBytes::u48_be(place));
}

Joined row_of(const Body& body, const PlacedMember& member) {
  return body.row_key(kMembers, NumberBytes::u48_be(member.place()), member.name);
}

uint64_t place_in(std::string_view row) {
  return leading_word(row) >> 8 * (sizeof(uint64_t) - kPlaceBytes);
}

// Stands for a member of any length. Different members have different ones, in practice.
struct MemberDigest {
  uint64_t place = 0;
  uint64_t check = 0;

  auto operator<=>(const MemberDigest&) const = default;
};

MemberDigest digest_of_member(std::string_view member) {
  constexpr SipKey kCheckKey{kPlaceKey[1], kPlaceKey[0]};
  return {place_of_member(member), sip_hash(kCheckKey, member)};
}

}  // namespace

uint64_t place_of_member(std::string_view member) {
  return 1 + sip_hash(kPlaceKey, member) % (kMemberPlaces - 1);
}

UnixMillis due_of(std::string_view stored) {
  if (stored.empty()) return 0;  // the view is lost
  const auto large = read_large(stored);
  constexpr size_t kCountBytes = 1;
  return ByteReader(large ? large->rest : stored.substr(1 + kCountBytes)).varint();
}

Elements::Elements(Keyspace& keys, std::string_view stored, Kind kind)
    : keys_(keys), kind_(kind), added_(RowBatch::Action::kPut), erased_(RowBatch::Action::kErase) {
  if (stored.empty()) return;
  const auto large = read_large(stored);
  ByteReader reader(large ? large->rest : stored.substr(1));
  if (large) {
    body_.emplace(keys, large->body);
    count_ = large->count;
  } else {
    count_ = reader.u8();
  }
  due_ = reader.varint();
  if (kind == Kind::kSet) has_words_ = std::exchange(due_, 0) != 0;
  has_numbers_ = large && !reader.done();
  if (has_numbers_) next_number_ = reader.varint();
  CHECK(reader.ok(), "a collection without its head");
  if (!large) content_ = reader.rest();
}

void Elements::own() {
  if (is_owned_) return;
  constexpr size_t kRoomBytes = 96;  // for the element that is probably added
  if (!content_.empty()) owned_.reserve(content_.size() + kRoomBytes);
  owned_ = content_;
  content_ = owned_;
  is_owned_ = true;
}

std::string Elements::stored() const {
  std::string stored;
  ByteWriter writer(stored);
  const uint64_t note = has_words_ ? 1 : due_;
  if (body_) {
    writer.varint(note);
    if (has_numbers_) writer.varint(next_number_);
    return write_large({.body = body_->id(), .count = count_, .rest = stored});
  }
  stored.reserve(3 + sizeof(due_) + content_.size());
  writer.u8(kSmall);
  writer.u8(static_cast<uint8_t>(count_));
  writer.varint(note);
  writer.raw(content_);
  return stored;
}

std::optional<Elements::Place> Elements::place_of(std::string_view member) const {
  PackedReader reader(content_);
  while (!reader.done()) {
    Place place;
    place.begin = reader.position();
    const bool found = reader.next() == member;
    place.value_at = reader.position();
    place.value = reader.next();
    place.end = reader.position();
    if (found) return place;
  }
  return std::nullopt;
}

// Where an element belongs in a small collection that is ordered by values.
size_t Elements::sorted_place(std::string_view member, std::string_view value) const {
  PackedReader reader(content_);
  while (!reader.done()) {
    const size_t place = reader.position();
    const std::string_view next = reader.next();
    const int order = reader.next().compare(value);
    if (order > 0 || (order == 0 && next > member)) return place;
  }
  return content_.size();
}

void Elements::expect(std::span<const std::string_view> members, size_t step) {
  if (count_ < storage::View::kRowsInProcessorCache || members.size() <= step) return;
  ExpectedRows rows;
  for (size_t i = 0; i < std::min(members.size(), step * storage::View::kExpectedMax); i += step) {
    // The place decides where a row is.
    rows.add(body_->row_key(kMembers, NumberBytes::u48_be(place_of_member(members[i]))));
  }
  rows.fetch(keys_);
}

std::optional<std::string_view> Elements::find_placed(const PlacedMember& member) {
  if (body_) {
    std::optional<std::string_view> value = body_->find_row(row_of(*body_, member));
    if (value && has_numbers_) found_number_ = take_number(*value);
    return value;
  }
  const std::optional<Place> place = place_of(member.name);
  return place ? std::optional(place->value) : std::nullopt;
}

bool Elements::put(std::string_view member, std::string_view value) {
  if (note_first_word(member) && !body_) sort_integers();
  return body_ ? put_large(member, value) : put_small(member, value);
}

bool Elements::put_small(std::string_view member, std::string_view value) {
  own();
  const std::optional<Place> place = place_of(member);
  if (kind_ == Kind::kSortedSet) {
    if (place) owned_.erase(place->begin, place->end - place->begin);
    content_ = owned_;
    const size_t at = sorted_place(member, value);
    insert_packed(owned_, at, value);
    insert_packed(owned_, at, member);
  } else if (place) {
    replace_packed(owned_, place->value_at, place->end, value);
  } else {
    append_packed(owned_, member);
    append_packed(owned_, value);
  }
  count_ += place ? 0 : 1;
  content_ = owned_;
  grow_if_full();
  return !place;
}

// Appends the element whatever the order is, because the collection may soon be large.
void Elements::add_small(std::string_view member, std::string_view value) {
  own();
  append_packed(owned_, member);
  append_packed(owned_, value);
  content_ = owned_;
  ++count_;
  unsorted_ = kind_ == Kind::kSortedSet;
  grow_if_full();
}

void Elements::sort_small() {
  std::vector<std::pair<std::string_view, std::string_view>> by_value;
  by_value.reserve(count_);
  for (PackedReader reader(content_); !reader.done();) {
    const std::string_view member = reader.next();
    by_value.emplace_back(reader.next(), member);
  }
  if (std::ranges::is_sorted(by_value)) return;
  std::ranges::sort(by_value);
  std::string sorted;
  sorted.reserve(content_.size());
  for (const auto& [value, member] : by_value) {
    append_packed(sorted, member);
    append_packed(sorted, value);
  }
  owned_ = std::move(sorted);
  content_ = owned_;
}

bool Elements::put_large(std::string_view member, std::string_view value) {
  const Joined row = row_of(*body_, {member});
  std::optional<std::string_view> old = body_->find_row(row);
  const bool present = old.has_value();
  if (present && has_numbers_) found_number_ = take_number(*old);
  count_ += present ? 0 : 1;
  if (!present || *old != value) keys_.put_element(row, row_value(member, value, !present));
  return !present;
}

void Elements::put_found(std::string_view member, std::string_view value, bool is_new) {
  if (body_) {
    count_ += is_new ? 1 : 0;
    keys_.put_element(row_of(*body_, {member}), row_value(member, value, is_new));
  } else {
    put_small(member, value);
  }
}

void Elements::erase_found(std::string_view member) {
  if (body_) {
    keys_.erase_element(row_of(*body_, {member}));
    --count_;
  } else {
    erase(member);
  }
}

void Elements::add_placed_later(const PlacedMember& member, std::string_view value) {
  note_first_word(member.name);
  if (!body_) return add_small(member.name, value);
  ++count_;
  added_.add(*body_, row_of(*body_, member), row_value(member.name, value, true));
}

void Elements::erase_later(std::string_view member) {
  if (!body_) return erase_found(member);
  erased_.add(*body_, row_of(*body_, {member}));
  --count_;
}

void Elements::flush() {
  if (std::exchange(unsorted_, false) && !body_) sort_small();
  if (!body_) return;
  added_.flush(*body_);
  erased_.flush(*body_);
}

void Elements::erase_if(const FunctionRef<bool(std::string_view, std::string_view)>& selects) {
  // So few that their rows are still in the processor's cache.
  constexpr uint64_t kPortionRows = 256;
  uint64_t erased = 0;
  body_->for_each(kMembers, {}, [&](std::string_view row, std::string_view value) {
    if (!selects(row.substr(kPlaceBytes), value_in(value))) return true;
    erased_.add(*body_, body_->row_key(kMembers, row));
    if (++erased % kPortionRows == 0) erased_.flush(*body_);
    return true;
  });
  erased_.flush(*body_);
  count_ -= erased;
}

void Elements::grow_if_full() {
  if (count_ <= kSmallElementsMax && (owned_.size() <= kSmallBytesMax || ignores_size_)) return;
  begin_numbers();
  body_.emplace(keys_, keys_.new_body());
  PackedReader reader(content_);
  while (!reader.done()) {
    const std::string_view member = reader.next();
    added_.add(*body_, row_of(*body_, {member}), row_value(member, reader.next(), true));
  }
  added_.flush(*body_);
  content_ = {};
  owned_ = {};
}

bool Elements::erase(std::string_view member) {
  if (body_) {
    const Joined row = row_of(*body_, {member});
    if (!body_->find_row(row)) return false;
    keys_.erase_element(row);
  } else {
    own();
    const std::optional<Place> place = place_of(member);
    if (!place) return false;
    owned_.erase(place->begin, place->end - place->begin);
    content_ = owned_;
  }
  --count_;
  return true;
}

void Elements::for_each(const Visit& visit) {
  if (body_) {
    body_->for_each(kMembers, {}, [&](std::string_view row, std::string_view value) {
      return visit(row.substr(kPlaceBytes), value_in(value));
    });
    return;
  }
  PackedReader reader(content_);
  while (!reader.done()) {
    const std::string_view member = reader.next();
    if (!visit(member, reader.next())) return;
  }
}

void Elements::for_each_row(const Visit& visit) {
  if (!body_) return for_each(visit);
  body_->for_each(kMembers, {}, [&](std::string_view row, std::string_view value) {
    return visit(row.substr(kPlaceBytes), value);
  });
}

void Elements::for_each_placed(
    const FunctionRef<bool(const PlacedMember&, std::string_view)>& visit) {
  const auto unplaced = [&](std::string_view member, std::string_view value) {
    return visit({member}, value);
  };
  if (kind_ == Kind::kSet && visit_reordered(unplaced)) return;
  if (!body_) return for_each(unplaced);
  body_->for_each(kMembers, {}, [&](std::string_view row, std::string_view value) {
    return visit({row.substr(kPlaceBytes), place_in(row)}, value_in(value));
  });
}

void Elements::for_each_between(uint64_t first_place, uint64_t end_place,
                                const VisitPlaced& visit) {
  body_->for_each(kMembers, row_at(first_place), [&](std::string_view row, std::string_view value) {
    const uint64_t place = place_in(row);
    if (place >= end_place) return false;
    visit(place, row.substr(kPlaceBytes), value_in(value));
    return true;
  });
}

uint64_t Elements::scan_size(uint64_t cursor, uint64_t count) const {
  const bool whole =
      body_ ? cursor == 0 && may_reorder() : keys_.feature_level().has_redis_layouts();
  return whole ? count_ : std::min(count, count_);
}

uint64_t Elements::scan(uint64_t cursor, uint64_t count, const Visit& visit) {
  if (!body_) {
    for_each_in_order(visit);
    return 0;
  }
  if (cursor == 0 && visit_reordered(visit)) return 0;
  if (cursor >= kMemberPlaces) return 0;
  const Joined start = row_at(cursor);
  uint64_t next = 0;
  uint64_t last = 0;
  uint64_t visited = 0;
  body_->for_each(kMembers, start, [&](std::string_view row, std::string_view value) {
    const uint64_t place = place_in(row);
    if (visited >= count && place != last) {
      next = place;
      return false;
    }
    last = place;
    ++visited;
    return visit(row.substr(kPlaceBytes), value_in(value));
  });
  return next;
}

std::optional<Elements::Element> Elements::random() {
  if (count_ == 0) return std::nullopt;
  std::optional<Element> found;
  const auto take = [&found](std::string_view member, std::string_view value) {
    found = Element(member, value);
    return false;
  };
  body_ ? for_each_from_random(take) : select(1, take);
  return found;
}

// Only for a large collection. Continues at the beginning after the last element, until `visit`
// returns false.
void Elements::for_each_from_random(const Visit& visit) {
  const uint64_t drawn = keys_.next_random();
  const Joined start = row_at(drawn % kMemberPlaces);
  uint64_t steps = (drawn >> 48) % kRandomSteps;
  bool done = false;
  const auto step = [&](std::string_view row, std::string_view value) {
    if (steps > 0) {
      --steps;
    } else {
      done = !visit(row.substr(kPlaceBytes), value_in(value));
    }
    return !done;
  };
  body_->for_each(kMembers, start, step);
  // If the view is lost, there may be nothing.
  for (uint64_t round = 0; !done && round <= kRandomSteps; ++round) {
    body_->for_each(kMembers, {}, step);
  }
}

bool Elements::is_drawn(uint64_t count) const {
  // Finding a random place takes about as long as passing so many elements.
  constexpr uint64_t kElementsPerDraw = 16;
  // Drawing must remember what it has met, so it only pays for a small share of the elements.
  return body_ && count < count_ / keys_.size_limits().drawn_share &&
         std::min(count, kPlacesDrawnMax) * kElementsPerDraw < count_;
}

void Elements::sample(uint64_t count, const Visit& visit) {
  if (count >= count_ && visit_reordered(visit)) return;
  is_drawn(count) ? draw(count, visit) : select(count, visit);
}

void Elements::erase_sample(uint64_t count,
                            const FunctionRef<bool(std::string_view member)>& visit) {
  std::string copy;
  const auto take = [&](std::string_view member, std::string_view) {
    erase_found(copy.assign(member));
    return visit(copy);
  };
  if (!is_drawn(count)) return select(count, take);
  // An erasure would change what later draws find.
  std::vector<MemberDigest> drawn;
  draw(count, [&drawn](std::string_view member, std::string_view) {
    drawn.push_back(digest_of_member(member));
    return true;
  });
  for (const MemberDigest& digest : drawn) {
    bool more = false;
    for_each_between(digest.place, digest.place + 1,
                     [&](uint64_t, std::string_view member, std::string_view value) {
                       if (digest_of_member(member) == digest) more = take(member, value);
                     });
    if (!more) return;
  }
}

// A large sample consists of runs of elements. Neighbours have nothing in common but their places,
// which are hashes.
void Elements::draw(uint64_t count, const Visit& visit) {
  constexpr uint64_t kTriesMax = 100 * kPlacesDrawnMax;
  if (count == 1) {
    return for_each_from_random([&visit](std::string_view member, std::string_view value) {
      visit(member, value);
      return false;
    });
  }
  const uint64_t run = 1 + count / kPlacesDrawnMax;
  std::set<MemberDigest> met;
  bool more = count > 0;
  // If the view is lost, there may be fewer elements.
  for (uint64_t draws = 0; more && draws < kTriesMax; ++draws) {
    uint64_t left = run;
    for_each_from_random([&](std::string_view member, std::string_view value) {
      if (met.insert(digest_of_member(member)).second) {
        more = visit(member, value) && met.size() < count;
      }
      return more && --left > 0;
    });
  }
}

// Goes through the elements once. Every selection is equally likely (Knuth 3.4.2, algorithm S).
void Elements::select(uint64_t count, const Visit& visit) {
  uint64_t wanted = std::min(count, count_);
  uint64_t left = count_;
  for_each([&](std::string_view member, std::string_view value) {
    if (wanted == 0) return false;
    const bool selected = wanted == left || keys_.next_random() % left < wanted;
    --left;
    if (!selected) return true;
    --wanted;
    return visit(member, value);
  });
}

}  // namespace kvorum::command
