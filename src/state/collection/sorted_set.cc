#include "state/collection/sorted_set.h"

#include <algorithm>
#include <array>

#include "resp/real_text.h"
#include "state/memory/portions.h"
#include "state/memory/unpaid_reads.h"

namespace kvorum::command {
namespace {

constexpr char kOrder = 's';
constexpr char kRankGroups = 'r';
constexpr char kUpperRankRankGroups = 'q';
// Up to so many elements, skipping them one by one is faster than using their ranks.
constexpr uint64_t kSkippedMax = 64;
// Beyond this, the changes of ranks are summarized.
constexpr uint64_t kNotedBytesMax = 8 << 20;

// Whether the element of a small set is before a place in the order.
bool is_before(std::string_view member, std::string_view score, std::string_view place) {
  if (place.size() < kScoreBytes || score.size() != kScoreBytes) return score < place;
  const uint64_t own = get_u64_be(score.data());
  const uint64_t other = get_u64_be(place.data());
  return own != other ? own < other : member < place.substr(kScoreBytes);
}

bool is_in(const SortedRange& range, std::string_view sort_key) {
  return sort_key >= range.begin && (!range.end || sort_key < *range.end);
}

// Applies the offset and limit of a range to one element after the other.
class Selection {
 public:
  Selection(uint64_t offset, uint64_t limit, const SortedSet::Visit& visit)
      : offset_(offset), limit_(limit), visit_(visit) {}

  // False: no more elements are wanted.
  bool offer(std::string_view member, double score) {
    if (offset_ > 0) {
      --offset_;
      return true;
    }
    return limit_ > 0 && visit_(member, score) && --limit_ > 0;
  }
  bool offer(std::string_view sort_key) {
    return offer(sort_key.substr(kScoreBytes), score_of(sort_key));
  }

 private:
  uint64_t offset_;
  uint64_t limit_;
  const SortedSet::Visit& visit_;
};

}  // namespace

void SortedRun::add(std::string_view member, double score) {
  const Joined key(score_bytes(score), member);
  if (held_.bytes() < kPortionBytesMax) {
    last_at_ = held_.add(key);
  } else {
    last_ = key.view();
  }
  ++count_;
  key_bytes_ += key.view().size();
  packed_bytes_ += command::packed_bytes(key);
}

Ranks SortedSet::ranks() {
  return {elements_.body(), {kOrder, kRankGroups, nullptr, 1, kUpperRankRankGroups}};
}

// Scripts do not pay for this.
void SortedSet::expect_changes(std::span<const std::string_view> members,
                               std::span<const std::optional<double>> scores) {
  Body& body = elements_.body();
  const UnpaidReads unpaid(body.keys());
  expect(members);
  for (const bool old : {false, true}) {
    ExpectedRows rows;
    for (size_t i = 0; i < members.size(); ++i) {
      const std::optional<double> score = old ? find(members[i]) : scores[i];
      if (score) rows.add(body.row_key(kOrder, score_bytes(*score), members[i]));
    }
    rows.fetch(elements_.keys());
  }
}

std::optional<double> SortedSet::find(std::string_view member) {
  const std::optional<std::string_view> value = elements_.find(member);
  return value ? std::optional(score_of(*value)) : std::nullopt;
}

uint64_t SortedSet::before(std::string_view place) {
  if (place.empty()) return 0;
  if (is_large()) return ranks().before(place);
  uint64_t elements = 0;
  elements_.for_each([&](std::string_view member, std::string_view value) {
    return is_before(member, value, place) && ++elements > 0;
  });
  return elements;
}

uint64_t SortedSet::count_in(const SortedRange& range) {
  if (is_large() && range.end) {
    return range.begin < *range.end ? ranks().between(range.begin, *range.end) : 0;
  }
  const uint64_t end = range.end ? before(*range.end) : count();
  return end - std::min(end, before(range.begin));
}

std::string SortedSet::edge(bool last) {
  std::string key;
  for_each({.reverse = last, .limit = 1}, [&key](std::string_view member, double score) {
    key = sort_key(score, member);
    return false;
  });
  return key;
}

double SortedSet::first_score() {
  const std::string first = edge(false);
  return first.empty() ? 0 : score_of(first);
}

double SortedSet::last_score() {
  const std::string last = edge(true);
  return last.empty() ? 0 : score_of(last);
}

bool SortedSet::is_whole(const SortedRange& range) {
  if (range.offset > 0 || range.limit < count()) return false;
  const bool unlimited = range.begin.empty() && !range.end;
  return unlimited || (is_in(range, edge(false)) && is_in(range, edge(true)));
}

void SortedSet::for_each(const SortedRange& range, const Visit& visit) {
  if (range.limit == 0 || range.offset >= count()) return;
  if (!is_large()) return visit_small(range, visit);
  range.reverse ? visit_backward(range, visit) : visit_forward(range, visit);
}

void SortedSet::visit_small(const SortedRange& range, const Visit& visit) {
  struct Found {
    const char* member;
    size_t member_bytes;
    double score;
  };
  std::array<Found, kSmallElementsMax> found;
  size_t count = 0;
  Selection selection(range.offset, range.limit, visit);
  elements_.for_each([&](std::string_view member, std::string_view value) {
    if (!range.begin.empty() && is_before(member, value, range.begin)) return true;
    if (range.end && !is_before(member, value, *range.end)) return false;
    if (!range.reverse) return selection.offer(member, score_of(value));
    found.at(count++) = {member.data(), member.size(), score_of(value)};
    return true;
  });
  while (count > 0) {
    const Found& element = found[--count];
    if (!selection.offer({element.member, element.member_bytes}, element.score)) return;
  }
}

void SortedSet::visit_forward(const SortedRange& range, const Visit& visit) {
  std::string start = range.begin;
  uint64_t offset = range.offset;
  if (offset > kSkippedMax) {
    const std::optional<Ranks::Position> position = ranks().at(before(start) + offset);
    if (!position) return;
    start = position->key;
    offset = 0;
  }
  Selection selection(offset, range.limit, visit);
  elements_.body().for_each(kOrder, start, [&](std::string_view key, std::string_view) {
    return is_in(range, key) && selection.offer(key);
  });
}

void SortedSet::visit_backward(const SortedRange& range, const Visit& visit) {
  std::optional<std::string> end = range.end;
  uint64_t offset = range.offset;
  if (offset > kSkippedMax) {
    const uint64_t elements = end ? before(*end) : count();
    if (offset >= elements) return;
    const std::optional<Ranks::Position> position = ranks().at(elements - offset);
    if (!position) return;
    end = position->key;
    offset = 0;
  }
  Selection selection(offset, range.limit, visit);
  elements_.body().for_each_back(kOrder, end, [&](std::string_view key, std::string_view) {
    return is_in(range, key) && selection.offer(key);
  });
}

void SortedSet::for_each_key(const SortedRun& run, const VisitKey& visit) {
  if (run.is_held()) {
    for (PackedReader reader = run.held_.reader(); !reader.done();) {
      if (!visit(reader.next())) return;
    }
    return;
  }
  UnpaidReads unpaid(elements_.keys());
  uint64_t left = run.count();
  std::string copy;
  const auto step = [&](std::string_view key, std::string_view) {
    return unpaid.except([&] { return visit(copy.assign(key)); }) && --left > 0 &&
           !elements_.keys().failed();
  };
  Body& body = elements_.body();
  if (!run.reverse_) return body.for_each(kOrder, run.first(), step);
  body.for_each_back(kOrder, Joined(run.first(), NumberBytes::u8(0)).view(), step);
}

uint64_t SortedSet::scan(uint64_t cursor, uint64_t count, const Visit& visit) {
  return elements_.scan(cursor, count, [&visit](std::string_view member, std::string_view value) {
    return visit(member, score_of(value));
  });
}

std::optional<SortedSet::Element> SortedSet::random() {
  const std::optional<Elements::Element> element = elements_.random();
  if (!element) return std::nullopt;
  return Element(element->first, score_of(element->second));
}

void SortedSet::sample(uint64_t count, const Visit& visit) {
  elements_.sample(count, [&visit](std::string_view member, std::string_view value) {
    return visit(member, score_of(value));
  });
}

void SortedSet::finish_filling() {
  elements_.flush();
  if (is_large()) index_all();
}

void SortedSet::put(std::string_view member, double score, std::optional<double> old) {
  const bool was_large = is_large();
  elements_.put_found(member, score_bytes(score), !old);
  if (was_large) {
    if (old) index(sort_key(*old, member), false);
    index(sort_key(score, member), true);
  } else if (is_large()) {
    index_all();
  }
}

void SortedSet::index(std::string sort_key, bool present) {
  Body& body = elements_.body();
  present ? body.put(kOrder, sort_key, {}) : body.erase(kOrder, sort_key);
  note_rank_change(std::move(sort_key), present ? 1 : -1);
}

void SortedSet::erase_from_index(const SortedRun& run) {
  constexpr uint64_t kRangeRowsMin = 32;
  const bool as_range = run.count() >= kRangeRowsMin;
  for_each_key(run, [&](std::string_view key) {
    as_range ? note_rank_change(std::string(key), -1) : index(std::string(key), false);
    return true;
  });
  if (!as_range) return;
  elements_.body().erase_range(kOrder, std::min(run.first(), run.last()),
                               std::max(run.first(), run.last()), run.count(), run.key_bytes());
}

// Notes one change for each group of ranks, not for each element.
void SortedSet::erase_run(const SortedRun& run) {
  update_ranks();
  Body& body = elements_.body();
  changes_.push_back({std::string(run.first()), 0});
  body.for_each(kRankGroups, Joined(run.first(), NumberBytes::u8(0)),
                [&](std::string_view group, std::string_view) {
                  if (group > run.last()) return false;
                  changes_.push_back({std::string(group), 0});
                  return true;
                });
  size_t group = 0;
  for_each_key(run, [&](std::string_view key) {
    while (group + 1 < changes_.size() && key >= changes_[group + 1].key) ++group;
    --changes_[group].difference;
    return true;
  });
  body.erase_range(kOrder, run.first(), run.last(), run.count(), run.packed_bytes());
  update_ranks();
}

void SortedSet::note_rank_change(std::string sort_key, int64_t difference) {
  if (changes_.empty()) changes_.reserve(2);
  noted_bytes_ += sort_key.size();
  changes_.push_back({std::move(sort_key), difference});
  if (++noted_ >= elements_.body().size_limits().portion_max) update_ranks();
  if (noted_bytes_ < kNotedBytesMax) return;
  ranks().summarize(changes_);
  noted_bytes_ = 0;
}

void SortedSet::update_ranks() {
  if (!changes_.empty()) ranks().changed(changes_, count());
  changes_.clear();
  noted_ = noted_bytes_ = 0;
}

// The set has just become large.
void SortedSet::index_all() {
  Body& body = elements_.body();
  RowBatch order(RowBatch::Action::kPut);
  elements_.for_each([&](std::string_view member, std::string_view value) {
    order.add(body, body.row_key(kOrder, value, member));
    return true;
  });
  order.flush(body);
  ranks().changed({}, static_cast<int64_t>(count()), count());
}

SortedSetEdit::SortedSetEdit(Keyspace& keys, std::string_view key,
                             const std::optional<storage::Record>& record)
    : SortedSet(keys, record ? record->value : std::string_view()),
      edit_(keys, key, storage::ValueType::kZset, record) {
  elements_.own();
}

void SortedSetEdit::set(std::string_view member, double score, std::optional<double> old,
                        const EventKind& event) {
  put(member, score, old);
  edit_.tell(event, Joined(resp::real_text(score), " ", member));
}

bool SortedSetEdit::remove(std::string_view member, const EventKind& event) {
  const std::optional<double> score = find(member);
  if (!score) return false;
  elements_.erase_found(member);
  if (is_large()) index(sort_key(*score, member), false);
  edit_.tell(event, member);
  return true;
}

void SortedSetEdit::remove_all(const EventKind& event) {
  edit_.tell(event, std::nullopt);
  removed_all_ = true;
}

void SortedSetEdit::remove(const SortedRun& run, const EventKind& event, const VisitKey& visit) {
  if (is_large() && run.count() == count()) {
    for_each_key(run, visit);
    return remove_all(event);
  }
  for_each_key(run, [&](std::string_view key) {
    const std::string_view member = key.substr(kScoreBytes);
    elements_.erase_later(member);
    edit_.tell(event, member);
    visit(key);
    return true;
  });
  elements_.flush();
  if (is_large()) erase_from_index(run);
}

uint64_t SortedSetEdit::remove(SortedRange range, const EventKind& event, BulkChange& change) {
  if (is_large() && is_whole(range)) {
    remove_all(event);
    return count();
  }
  const uint64_t count_before = count();
  // With a limit, everything must be counted before the first change.
  const bool in_portions = is_large() && !change.limited();
  const uint64_t portion_max = in_portions ? elements_.body().size_limits().portion_max : kNoLimit;
  for (bool more = true; more;) {
    SortedRun portion(range.reverse);
    bool allowed = true;
    for_each(range, [&](std::string_view member, double score) {
      allowed = change.count(member);
      portion.add(member, score);
      return allowed && portion.count() < portion_max;
    });
    if (!allowed) return 0;
    remove(portion, event, [](std::string_view) { return false; });
    if (removed_all_) return count_before;
    more = portion.count() == portion_max && !elements_.keys().failed();
    if (more) update_ranks();
    range.limit -= portion.count();
    if (more && is_large_share(range)) {
      remove_large_share(range, event);
      break;
    }
  }
  return count_before - count();
}

// Whether going through all members is faster than finding those of the range.
bool SortedSetEdit::is_large_share(const SortedRange& range) {
  constexpr uint64_t kShare = 8;
  const uint64_t inside = count_in(range);
  const uint64_t selected = std::min(inside - std::min(inside, range.offset), range.limit);
  return !range.reverse && selected > count() / kShare && selected < count();
}

void SortedSetEdit::remove_large_share(SortedRange range, const EventKind& event) {
  const uint64_t portion_max = elements_.body().size_limits().portion_max;
  std::string first;
  std::string last;
  for (bool more = true; more;) {
    SortedRun portion(false);
    for_each(range, [&](std::string_view member, double score) {
      portion.add(member, score);
      return portion.count() < portion_max;
    });
    if (portion.count() == 0) break;
    if (first.empty()) first = portion.first();
    last = portion.last();
    for_each_key(portion, [&](std::string_view key) {
      edit_.tell(event, key.substr(kScoreBytes));
      return true;
    });
    erase_run(portion);
    if (elements_.keys().failed()) return;
    more = portion.count() == portion_max;
    range.limit -= portion.count();
  }
  if (first.empty()) return;  // the view is lost
  last.push_back('\0');
  elements_.erase_if([&](std::string_view member, std::string_view score) {
    return !is_before(member, score, first) && is_before(member, score, last);
  });
}

void SortedSetEdit::finish() {
  if (!edit_.changed()) return;
  const bool empty = removed_all_ || count() == 0;
  if (!empty) update_ranks();
  edit_.finish(empty ? std::string() : stored(), empty);
}

}  // namespace kvorum::command
