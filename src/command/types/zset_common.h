// What the files of sorted-set commands share.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "command/families.h"
#include "resp/growing_array.h"
#include "state/collection/sorted_set.h"

namespace kvorum::command {

// The sorted set at a key, which is empty if there is no such key. nullopt: an error reply was
// written.
std::optional<SortedSet> find_sorted_set(Keyspace& keys, std::string_view key, ReplyWriter& reply);
std::optional<SortedSetEdit> open_sorted_set(Keyspace& keys, std::string_view key,
                                             ReplyWriter& reply);

// The options of ZADD.
struct AddOptions {
  bool only_new = false;       // NX
  bool only_old = false;       // XX
  bool only_greater = false;   // GT
  bool only_less = false;      // LT
  bool count_changes = false;  // CH
  bool increment = false;      // INCR, with one element
};
struct ScoredMember {
  double score = 0;
  std::string_view member;
};
// Adds or changes elements, and replies as ZADD.
void add_elements(Keyspace& keys, std::string_view key, const AddOptions& options,
                  std::span<const ScoredMember> elements, ReplyWriter& reply);

// Visits different elements until `visit` returns false; the same ones at each call.
using ElementSource = FunctionRef<void(const SortedSet::Visit& visit)>;
// Replaces a key by a sorted set of these elements, or removes it if there are none, unless it is
// too much for `change`. Replies with their number.
void store_elements(Keyspace& keys, std::string_view key, const ElementSource& elements,
                    BulkChange& change, const EventKind& event, ReplyWriter& reply);

enum class ZPopEnd : uint8_t { kMin, kMax };
// Removes up to `count` elements with the lowest or highest scores, within the SizeLimits, and
// replies with them and their scores. `begin_reply` writes what precedes so many elements; there is
// room for the key. With `pairs`, each element is an array of its own.
struct ZPop {
  std::string_view key;
  ZPopEnd end = ZPopEnd::kMin;
  uint64_t count = 1;
  bool pairs = false;
};
void pop_elements(Keyspace& keys, SortedSetEdit& set, const ZPop& pop,
                  const FunctionRef<void(uint64_t elements)>& begin_reply, ReplyWriter& reply);

// For the command that executes it once it need not wait any longer.
void zmpop(Keyspace& keys, Args args, ReplyWriter& reply);
bool check_zmpop(Args args, ReplyWriter& reply);
std::optional<HandledValue> handled_by_zmpop(Args args);

// An array of elements whose length is only known at the end.
class ElementArray {
 public:
  // What the array contains: members, members and scores, or an array of both for each element.
  enum class Shape : uint8_t { kMembers, kFlat, kPairs };

  ElementArray(ReplyWriter& reply, Shape shape) : elements_(reply), shape_(shape) {}
  // Scores are in pairs if the protocol is RESP3.
  ElementArray(ReplyWriter& reply, bool with_scores);

  // False: the reply has become too long.
  bool add(std::string_view member, double score);
  void finish() { elements_.finish(); }

 private:
  resp::GrowingArray elements_;
  const Shape shape_;
};

}  // namespace kvorum::command
