#include "state/collection/sorted_set.h"

#include <algorithm>

#include "resp/real_text.h"

namespace kvorum::command {
namespace {

constexpr char kOrder = 's';
constexpr char kRankGroups = 'r';
constexpr char kUpperRankRankGroups = 'q';
// Up to so many elements, skipping them one by one is faster than using their ranks.
constexpr uint64_t kSkippedMax = 500;

uint64_t one_element(std::string_view) {
  return 1;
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

Ranks SortedSet::ranks() {
  return {elements_.body(), {kOrder, kRankGroups, one_element, 1, kUpperRankRankGroups}};
}

std::optional<double> SortedSet::find(std::string_view member) {
  const std::optional<std::string_view> value = elements_.find(member);
  return value ? std::optional(score_of(*value)) : std::nullopt;
}

uint64_t SortedSet::before(std::string_view place) {
  if (place.empty()) return 0;
  if (is_large()) return ranks().before(place);
  uint64_t elements = 0;
  std::string key;
  elements_.for_each([&](std::string_view member, std::string_view value) {
    key.assign(value).append(member);
    if (key >= place) return false;
    return ++elements > 0;
  });
  return elements;
}

uint64_t SortedSet::count_in(const SortedRange& range) {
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
  std::vector<std::pair<std::string_view, double>> found;
  std::string key;
  elements_.for_each([&](std::string_view member, std::string_view value) {
    key.assign(value).append(member);
    if (is_in(range, key)) found.emplace_back(member, score_of(value));
    return true;
  });
  if (range.reverse) std::ranges::reverse(found);
  Selection selection(range.offset, range.limit, visit);
  for (const auto& [member, score] : found) {
    if (!selection.offer(member, score)) return;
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

void SortedSet::fill(const std::vector<Element>& elements) {
  std::vector<Elements::Element> stored;
  stored.reserve(elements.size());
  for (const auto& [member, score] : elements) stored.emplace_back(member, sort_key(score));
  elements_.fill(stored);
  if (is_large()) index_all();
}

void SortedSet::put(std::string_view member, double score, std::optional<double> old) {
  const bool was_large = is_large();
  elements_.put(member, sort_key(score));
  if (was_large) {
    if (old) index(sort_key(*old, member), false);
    index(sort_key(score, member), true);
  } else if (is_large()) {
    index_all();
  }
}

void SortedSet::erase(std::string_view member, double score) {
  elements_.erase(member);
  if (is_large()) index(sort_key(score, member), false);
}

void SortedSet::index(std::string sort_key, bool present) {
  Body& body = elements_.body();
  present ? body.put(kOrder, sort_key, {}) : body.erase(kOrder, sort_key);
  changes_.push_back({std::move(sort_key), present ? 1 : -1});
}

void SortedSet::update_ranks() {
  if (!changes_.empty()) ranks().changed(std::move(changes_), count());
}

// The set has just become large.
void SortedSet::index_all() {
  std::vector<std::string> keys;
  keys.reserve(count());
  elements_.for_each([&keys](std::string_view member, std::string_view value) {
    keys.push_back(std::string(value).append(member));
    return true;
  });
  std::ranges::sort(keys);
  for (const std::string& key : keys) elements_.body().put(kOrder, key, {});
  ranks().changed({}, static_cast<int64_t>(count()), count());
}

SortedSetEdit::SortedSetEdit(Keyspace& keys, std::string_view key,
                             const std::optional<storage::Record>& record)
    : SortedSet(keys, record ? record->value : std::string_view()),
      edit_(keys, key, storage::ValueType::kZset,
            record ? Keyspace::Old(record->header) : std::nullopt) {
  elements_.own();
}

void SortedSetEdit::set(std::string_view member, double score, std::optional<double> old,
                        const EventKind& event) {
  put(member, score, old);
  edit_.tell(event, resp::real_text(score).append(" ").append(member));
}

bool SortedSetEdit::remove(std::string_view member, const EventKind& event) {
  const std::optional<double> score = find(member);
  if (!score) return false;
  erase(member, *score);
  edit_.tell(event, member);
  return true;
}

void SortedSetEdit::remove_all(const EventKind& event) {
  edit_.tell(event, std::nullopt);
  removed_all_ = true;
}

void SortedSetEdit::remove(const std::vector<Element>& elements, const EventKind& event) {
  if (is_large() && elements.size() == count()) return remove_all(event);
  for (const auto& [member, score] : elements) {
    erase(member, score);
    edit_.tell(event, member);
  }
}

uint64_t SortedSetEdit::remove(const SortedRange& range, const EventKind& event,
                               BulkChange& change) {
  if (is_large() && is_whole(range)) {
    remove_all(event);
    return count();
  }
  std::vector<Element> elements;
  bool allowed = true;
  for_each(range, [&](std::string_view member, double score) {
    allowed = change.count(member);
    if (allowed) elements.emplace_back(member, score);
    return allowed;
  });
  if (!allowed) return 0;
  remove(elements, event);
  return elements.size();
}

void SortedSetEdit::finish() {
  if (!edit_.changed()) return;
  const bool empty = removed_all_ || count() == 0;
  if (!empty) update_ranks();
  edit_.finish(empty ? std::string() : stored(), empty);
}

}  // namespace kvorum::command
