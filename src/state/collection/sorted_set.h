// SortedSet: the value of a sorted set's key. Its elements are members with scores, in the order of
// their sort keys (sort_key.h).
//
//   element value = score:8 bytes             as in a sort key
//   body          = 's' sort-key ->           besides the elements; all of them in order
//                 | 'r' … | 'q' …             see Ranks
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/function_ref.h"
#include "state/collection/bulk_change.h"
#include "state/collection/edit.h"
#include "state/collection/elements.h"
#include "state/collection/packed.h"
#include "state/collection/ranks.h"
#include "state/collection/sort_key.h"

namespace kvorum::command {

// The elements between two places in the order, or some of them. A place is a sort key, whether or
// not there is such an element.
struct SortedRange {
  static constexpr uint64_t kAll = std::numeric_limits<uint64_t>::max();

  std::string begin = {};               // of the first element, or before it
  std::optional<std::string> end = {};  // after the last element; none: the end of the set
  bool reverse = false;                 // begin with the last element
  uint64_t offset = 0;                  // leave out so many elements first
  uint64_t limit = kAll;                // then take at most so many
};

// What an element takes in a BulkChange besides its member: it has two rows, with its score, and
// belongs to groups of ranks.
inline constexpr uint64_t kSortedElementRows = 3;
inline constexpr size_t kSortedElementBytes = kChangeOverhead + 2 * kScoreBytes;

// Consecutive elements of a sorted set. If their sort keys take much memory, it holds only the
// first few of them, and SortedSet::for_each_key() finds the others again.
class SortedRun {
 public:
  // `reverse`: the elements come in descending order.
  explicit SortedRun(bool reverse) : reverse_(reverse) {}

  void add(std::string_view member, double score);
  uint64_t count() const { return count_; }
  // Of the sort keys, without and with their lengths.
  uint64_t key_bytes() const { return key_bytes_; }
  uint64_t packed_bytes() const { return packed_bytes_; }
  // Sort keys, in the order of add(). There must be an element.
  std::string_view first() const { return held_.at(0); }
  std::string_view last() const { return is_held() ? held_.at(last_at_) : last_; }

 private:
  friend class SortedSet;
  bool is_held() const { return held_.count() == count_; }

  bool reverse_;
  uint64_t count_ = 0;
  uint64_t key_bytes_ = 0;
  uint64_t packed_bytes_ = 0;
  PackedStrings held_;
  size_t last_at_ = 0;  // in `held_`
  std::string last_;    // unless all are held
};

class SortedSet {
 public:
  // See Elements about `stored`.
  SortedSet(Keyspace& keys, std::string_view stored)
      : elements_(keys, stored, Elements::Kind::kSortedSet) {}

  void own() { elements_.own(); }

  uint64_t count() const { return elements_.count(); }
  uint64_t scan_size(uint64_t cursor, uint64_t count) const {
    return elements_.scan_size(cursor, count);
  }
  bool is_large() const { return elements_.is_large(); }
  std::string stored() const { return elements_.stored(); }

  void expect(std::span<const std::string_view> members) { elements_.expect(members); }
  // The same for members of a large set that are about to get these scores, or to be removed.
  void expect_changes(std::span<const std::string_view> members,
                      std::span<const std::optional<double>> scores);
  // The member's score.
  std::optional<double> find(std::string_view member);
  // The number of elements before a place in the order.
  uint64_t before(std::string_view place);
  // The number of elements in a range, whatever its offset and limit.
  uint64_t count_in(const SortedRange& range);
  // The score of the first or last element, or 0 if there is none.
  double first_score();
  double last_score();
  FeatureLevel feature_level() { return elements_.keys().feature_level(); }

  // `visit` returns false to end, and must not change the set.
  using Visit = FunctionRef<bool(std::string_view member, double score)>;
  void for_each(const SortedRange& range, const Visit& visit);
  uint64_t scan(uint64_t cursor, uint64_t count, const Visit& visit);

  using Element = std::pair<std::string, double>;
  // See Elements for both.
  std::optional<Element> random();
  void sample(uint64_t count, const Visit& visit);

  // Fills an empty set with different elements. Call finish_filling() after the last one.
  void fill(std::string_view member, double score) {
    elements_.add_later(member, score_bytes(score));
  }
  void finish_filling();

 protected:
  // The sort keys of a run, until `visit` returns false. It may remove the element that it gets.
  using VisitKey = FunctionRef<bool(std::string_view sort_key)>;
  void for_each_key(const SortedRun& run, const VisitKey& visit);
  // `old` is what find() returned.
  void put(std::string_view member, double score, std::optional<double> old);
  // Adds or erases the row that gives an element of a large set its order.
  void index(std::string sort_key, bool present);
  // Erases those rows of consecutive elements, which may be in descending order.
  void erase_from_index(const SortedRun& run);
  // The same for many in ascending order. It updates the ranks.
  void erase_run(const SortedRun& run);
  // Call this after all changes of a command. Until then, ranks may be those from before.
  void update_ranks();
  bool is_whole(const SortedRange& range);

  Elements elements_;

 private:
  Ranks ranks();
  // The sort key of the first or last element; empty if there is none.
  std::string edge(bool last);
  void visit_small(const SortedRange& range, const Visit& visit);
  void visit_forward(const SortedRange& range, const Visit& visit);
  void visit_backward(const SortedRange& range, const Visit& visit);
  void index_all();
  void note_rank_change(std::string sort_key, int64_t difference);

  std::vector<Ranks::Change> changes_;
  uint64_t noted_ = 0;        // changes since update_ranks(), before they were summarized
  uint64_t noted_bytes_ = 0;  // of the keys that are not summarized
};

// For writes. Tells of each change. Call finish() at the end.
class SortedSetEdit : public SortedSet {
 public:
  SortedSetEdit(Keyspace& keys, std::string_view key, const std::optional<storage::Record>& record);

  // `old` is what find() returned for the member.
  void set(std::string_view member, double score, std::optional<double> old,
           const EventKind& event = events::kZAdd);
  // Returns whether the member existed.
  bool remove(std::string_view member, const EventKind& event = events::kZRem);
  // If the run is all of a large set, this is one event without an element. `visit` gets the sort
  // keys, and returns false if it needs no more.
  void remove(const SortedRun& run, const EventKind& event, const VisitKey& visit);
  // The same for a range, unless it is too much for `change`. Returns how many elements it removed.
  uint64_t remove(SortedRange range, const EventKind& event, BulkChange& change);

  void finish();

 private:
  void remove_all(const EventKind& event);
  bool is_large_share(const SortedRange& range);
  void remove_large_share(SortedRange range, const EventKind& event);

  CollectionEdit edit_;
  bool removed_all_ = false;
};

}  // namespace kvorum::command
