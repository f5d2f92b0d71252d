#include "state/databases.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "base/feature_level.h"
#include "state/collection/due_work.h"

namespace kvorum::command {
namespace {

using SpaceCounts = Databases::ByNumber<Databases::Counts>;

constexpr size_t kSpaceBytes = 4;
// No space that a record begins with is this low.
constexpr uint32_t kUpgradeMark = 0;
constexpr uint32_t kLowHistoryMark = 1;

// Where the entry with this number is, or would be inserted.
template <class Entries>
auto place_of_number(Entries& entries, uint32_t number) {
  return std::ranges::lower_bound(entries, number, {},
                                  [](const auto& entry) { return entry.first; });
}

template <class Value>
Value value_or(const Databases::ByNumber<Value>& entries, uint32_t number, Value otherwise) {
  const auto found = place_of_number(entries, number);
  return found != entries.end() && found->first == number ? found->second : otherwise;
}

// An entry with the value `usual` is left out.
template <class Value>
void set_value(Databases::ByNumber<Value>& entries, uint32_t number, Value value, Value usual) {
  const auto place = place_of_number(entries, number);
  if (place == entries.end() || place->first != number) {
    if (value != usual) entries.emplace(place, number, value);
  } else if (value == usual) {
    entries.erase(place);
  } else {
    place->second = value;
  }
}

SpaceCounts read_counts(ByteReader& reader) {
  constexpr size_t kEntryBytesMin = 3;
  SpaceCounts all;
  all.reserve(reader.rest().size() / kEntryBytesMin);
  while (reader.ok() && !reader.rest().empty()) {
    const auto space = static_cast<uint32_t>(reader.varint());
    Databases::Counts counts;
    counts.keys = reader.varint();
    counts.expiring = reader.varint();
    all.emplace_back(space, counts);
  }
  CHECK(reader.ok(), "the record of the databases is damaged");
  return all;
}

std::string encode_counts(const SpaceCounts& all) {
  std::string encoded;
  ByteWriter writer(encoded);
  for (const auto& [space, counts] : all) {
    writer.varint(space);
    writer.varint(counts.keys);
    writer.varint(counts.expiring);
  }
  return encoded;
}

void add_to_counts(SpaceCounts& all, uint32_t space, int64_t keys, int64_t expiring) {
  if (space == 0 || (keys == 0 && expiring == 0)) return;
  Databases::Counts counts = value_or(all, space, {});
  counts.keys += static_cast<uint64_t>(keys);
  counts.expiring += static_cast<uint64_t>(expiring);
  set_value(all, space, counts, {});
}

}  // namespace

// Among the records of due work, but never due.
std::string Databases::row() {
  return due_row(kNeverDue, DueWork::kDatabases);
}

//   record  = low? upgrade? next_space spaces (database space)* counts
//   low     = 1 low_history                                                  since feature level 10
//   upgrade = 0 marker:bytes plain_history recount_from:bytes counts:bytes   since feature level 6
//   counts  = (space keys expiring)*
// Numbers are varints. Databases and spaces ascend. recount_from is empty if no recount is in
// progress.
Databases Databases::read(storage::View& view) {
  Databases databases;
  const FeatureLevel level = view.applied_state().configuration->level;
  databases.legacy_ = !level.has_databases();
  databases.many_ = level.has_many_databases();
  const std::optional<std::string_view> encoded = view.element(row());
  if (!encoded) return databases;
  ByteReader reader(*encoded);
  const auto number = [&reader] { return static_cast<uint32_t>(reader.varint()); };
  databases.next_space_ = number();
  if (databases.next_space_ == kLowHistoryMark) {
    databases.low_history_ = reader.varint();
    databases.next_space_ = number();
  }
  if (databases.next_space_ == kUpgradeMark) {
    databases.marker_ = reader.string();
    databases.plain_history_ = reader.varint();
    const std::string_view from = reader.string();
    ByteReader recounted(reader.string());
    if (!from.empty()) databases.recount_ = {std::string(from), read_counts(recounted)};
    databases.next_space_ = number();
  }
  for (uint64_t left = reader.varint(); left > 0 && reader.ok(); --left) {
    const uint32_t database = number();
    databases.spaces_.emplace_back(database, number());
  }
  databases.counts_ = read_counts(reader);
  return databases;
}

std::string Databases::encode() const {
  std::string encoded;
  ByteWriter writer(encoded);
  if (low_history_ != 0) {
    writer.varint(kLowHistoryMark);
    writer.varint(low_history_);
  }
  if (upgraded()) {
    writer.varint(kUpgradeMark);
    writer.string(marker_);
    writer.varint(plain_history_);
    writer.string(recount_ ? recount_->from : std::string());
    writer.string(recount_ ? encode_counts(recount_->counts) : std::string());
  }
  writer.varint(next_space_);
  writer.varint(spaces_.size());
  for (const auto& [database, space] : spaces_) {
    writer.varint(database);
    writer.varint(space);
  }
  writer.raw(encode_counts(counts_));
  return encoded;
}

uint32_t Databases::space_of(uint32_t database) const {
  return value_or(spaces_, database, database);
}

void Databases::set_space(uint32_t database, uint32_t space) {
  set_value(spaces_, database, space, database);
}

std::optional<uint32_t> Databases::database_of(uint32_t space) const {
  for (const auto& [database, moved_to] : spaces_) {
    if (moved_to == space) return database;
  }
  const bool is_left = space >= kFirstNewSpace || space_of(space) != space;
  return is_left ? std::nullopt : std::optional(space);
}

Databases::Counts Databases::counts(uint32_t database, const Counts& all) const {
  if (plain()) return database == 0 ? all : Counts{};
  const uint32_t space = space_of(database);
  if (space != 0) return value_or(counts_, space, {});
  Counts rest = all;
  for (const auto& [other, counts] : counts_) {
    rest.keys -= std::min(rest.keys, counts.keys);
    rest.expiring -= std::min(rest.expiring, counts.expiring);
  }
  return rest;
}

std::vector<uint32_t> Databases::in_use() const {
  std::vector<uint32_t> databases(kLowDatabases);
  std::iota(databases.begin(), databases.end(), 0);
  // Until strays are repaired, they may be counted in the spaces of high databases.
  if (!many_ || recount_) return databases;
  for (const auto& [database, space] : spaces_) {
    if (database >= kLowDatabases) databases.push_back(database);
  }
  for (const auto& [space, counts] : counts_) {
    const bool is_own = space < kDatabasesMax && space_of(space) == space;
    if (space >= kLowDatabases && is_own) databases.push_back(space);
  }
  std::ranges::sort(databases);
  return databases;
}

std::string Databases::stored_name(uint32_t space, std::string_view key) const {
  std::string name;
  stored_name(space, key, name);
  return name;
}

void Databases::stored_name(uint32_t space, std::string_view key, std::string& name) const {
  name.clear();
  ByteWriter writer(name);
  if (space != 0 || is_marked(key)) {
    writer.raw(marker_);
    writer.u32_be(space);
  }
  writer.raw(key);
}

QualifiedKey Databases::split(std::string_view stored) const {
  const size_t front = marker_.size() + kSpaceBytes;
  if (!is_marked(stored) || stored.size() < front) return {0, stored};
  return {get_u32_be(stored.data() + marker_.size()), stored.substr(front)};
}

bool Databases::is_plain_event(EventId id, std::string_view key) const {
  if (legacy_ || id.revision <= plain_history_ || !is_well_formed(key)) return true;
  return split_key(key).database >= kLowDatabases && (!many_ || id.revision <= low_history_);
}

void Databases::count(std::string_view stored, int64_t keys, int64_t expiring) {
  const uint32_t space = split(stored).database;
  add_to_counts(counts_, space, keys, expiring);
  if (recount_ && stored < recount_->from) add_to_counts(recount_->counts, space, keys, expiring);
}

void Databases::swap(uint32_t first, uint32_t second) {
  const uint32_t spaces[] = {space_of(first), space_of(second)};
  set_space(first, spaces[1]);
  set_space(second, spaces[0]);
}

uint32_t Databases::replace(uint32_t database) {
  const uint32_t old = space_of(database);
  set_space(database, next_space_++);
  return old;
}

void Databases::reset() {
  Databases fresh;
  fresh.legacy_ = legacy_;
  fresh.many_ = many_;
  fresh.plain_history_ = plain_history_;
  fresh.low_history_ = low_history_;
  *this = std::move(fresh);
}

void Databases::end_plain_names(std::string marker) {
  reset();
  legacy_ = false;
  marker_ = std::move(marker);
}

bool Databases::is_stray(std::string_view stored) const {
  if (!is_marked(stored)) return false;
  const auto [space, key] = split(stored);
  if (key.size() == stored.size()) return true;
  if (space == 0) return !is_marked(key);
  return space >= kLowDatabases && (space < kFirstNewSpace || space >= next_space_);
}

void Databases::recount(std::string_view stored, bool expiring) {
  CHECK(recount_.has_value());
  add_to_counts(recount_->counts, split(stored).database, 1, expiring ? 1 : 0);
}

void Databases::continue_recount(std::optional<std::string> from) {
  CHECK(recount_.has_value());
  if (from) {
    recount_->from = std::move(*from);
    return;
  }
  counts_ = std::move(recount_->counts);
  recount_.reset();
}

}  // namespace kvorum::command
