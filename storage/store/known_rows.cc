#include "storage/store/known_rows.h"

#include <iterator>

namespace kvorum::storage {
namespace {

constexpr size_t kCopiedBytesMax = 64;
// What a point takes besides its key.
constexpr size_t kPointBytes = 128 + kCopiedBytesMax;
// The list of unsaved rows is searched when one of them is removed.
constexpr size_t kUnsavedMax = 1024;

}  // namespace

bool KnownRows::follows_gap(Points::const_iterator point) const {
  return point != points_.begin() && std::prev(point)->second.gap_follows;
}

KnownRows::Nearest KnownRows::first(std::string_view start) const {
  using enum Nearest::Kind;
  auto next = points_.lower_bound(start);
  const bool at_start = next != points_.end() && next->first == start;
  if (!at_start && !follows_gap(next)) return {kUnknown, std::string(start)};
  for (; next != points_.end(); ++next) {
    const auto& [key, point] = *next;
    if (point.state == State::kUnknown) return {kUnknown, key};
    if (point.state != State::kAbsent) return {kRow, key, point.value};
    if (!point.gap_follows) return {kRemoved, key};
  }
  return {kNone};
}

KnownRows::Nearest KnownRows::last(std::string_view end) const {
  using enum Nearest::Kind;
  auto next = points_.lower_bound(end);
  if (!follows_gap(next)) return {kUnknown, std::string(end)};
  do {
    const auto& [key, point] = *--next;
    if (key.empty()) return {kNone};
    if (point.state == State::kUnknown) return {kUnknown, key + '\0'};
    if (point.state != State::kAbsent) return {kRow, key, point.value};
  } while (follows_gap(next));
  return {kRemoved, next->first};
}

const std::string* KnownRows::unsaved(std::string_view key) const {
  if (unsaved_.empty()) return nullptr;
  const auto found = points_.find(key);
  if (found == points_.end() || found->second.state != State::kUnsaved) return nullptr;
  return &found->second.value;
}

// Adds the point if there is none, without changing what is known.
KnownRows::Points::iterator KnownRows::point_at(std::string_view key) {
  const auto next = points_.lower_bound(key);
  if (next != points_.end() && next->first == key) return next;
  bytes_ += key.size() + kPointBytes;
  return points_.emplace_hint(next, key, follows_gap(next) ? Point{State::kAbsent, true} : Point{});
}

KnownRows::Points::iterator KnownRows::remove(Points::iterator point) {
  bytes_ -= point->first.size() + kPointBytes;
  return points_.erase(point);
}

void KnownRows::join_gaps_at(Points::iterator point) {
  const bool absent = point->second.state == State::kAbsent;
  if (absent && point->second.gap_follows && follows_gap(point)) remove(point);
}

void KnownRows::copy(Point& point, std::string_view value) {
  const bool small = value.size() <= kCopiedBytesMax;
  point.state = small ? State::kCopied : State::kUnknown;
  if (small) point.value = value;
}

void KnownRows::note_row(std::string_view key, std::string_view value) {
  copy(point_at(key)->second, value);
}

void KnownRows::note_absent(std::string_view key) {
  point_at(key)->second.state = State::kAbsent;
}

void KnownRows::note_gap(std::string_view low, std::optional<std::string_view> high) {
  const auto end = high ? point_at(*high) : points_.end();
  const auto begin = point_at(low);
  for (auto inside = std::next(begin); inside != end;) inside = remove(inside);
  begin->second.gap_follows = true;
  join_gaps_at(begin);
  if (high) join_gaps_at(end);
}

bool KnownRows::put(std::string_view key, std::string_view value) {
  const auto found = points_.lower_bound(key);
  if (found == points_.end() || found->first != key) {
    if (follows_gap(found)) note_row(key, value);
    return false;
  }
  Point& point = found->second;
  const bool listed = point.state == State::kUnsaved;
  const bool may_wait = listed || (point.state == State::kCopied && unsaved_.size() < kUnsavedMax);
  copy(point, value);
  if (!may_wait || point.state != State::kCopied) {
    if (listed) std::erase(unsaved_, found);
    return false;
  }
  point.state = State::kUnsaved;
  if (!listed) unsaved_.push_back(found);
  return true;
}

void KnownRows::erase(std::string_view key) {
  const auto found = points_.find(key);
  if (found == points_.end()) return;
  if (found->second.state == State::kUnsaved) std::erase(unsaved_, found);
  found->second.state = State::kAbsent;
  join_gaps_at(found);
}

void KnownRows::save(const Write& write) {
  for (const Points::iterator& point : unsaved_) {
    write(point->first, point->second.value);
    point->second.state = State::kCopied;
  }
  unsaved_.clear();
}

void KnownRows::clear() {
  points_.clear();
  unsaved_.clear();
  bytes_ = 0;
}

}  // namespace kvorum::storage
