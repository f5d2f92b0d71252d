#include "state/mvcc/reader.h"

#include <algorithm>
#include <utility>

namespace kvorum::command::mvcc {

namespace {

constexpr uint64_t kStepsPerRow = 50;

}  // namespace

Ranks Reader::ranks() {
  return {body_, {kKeys, kGroups, nullptr, 1, kUpperGroups}};
}

bool Reader::visit_rows(uint64_t rows) {
  if (!rows_left_) return true;
  is_exhausted_ = is_exhausted_ || rows > *rows_left_ || !body_.keys().spend(rows * kStepsPerRow);
  if (!is_exhausted_) *rows_left_ -= rows;
  return !is_exhausted_;
}

std::optional<Record> Reader::find_in(Table table, std::string_view key) {
  const std::optional<std::string_view> row = body_.find(table, key);
  return row ? std::optional(Record::decode(*row)) : std::nullopt;
}

std::optional<Record> Reader::find(std::string_view key) {
  return find_in(kKeys, key);
}

std::optional<Change> Reader::change(EventId id) {
  const std::optional<std::string_view> row = body_.find(kChanges, id_key(id));
  return row ? std::optional(Change::decode(*row)) : std::nullopt;
}

std::optional<std::string_view> Reader::value(const Record& record) {
  if (record.value_bytes == 0) return std::string_view();
  if (record.value_bytes > kInlineValueBytesMax) return body_.find(kValues, id_key(record.id));
  const std::optional<Change> found = change(record.id);
  return found ? std::optional(found->inline_value) : std::nullopt;
}

// Compaction keeps all changes after `revision`, and the last one before them unless that is a
// deletion. So a missing row means that the key was absent.
std::optional<Record> Reader::resolve(Record record, int64_t revision) {
  while (record.revision() > revision) {
    if (record.levels == 0 || !visit_rows()) return std::nullopt;
    size_t level = record.levels - 1;
    while (level > 0 && static_cast<int64_t>(record.earlier[level].revision) <= revision) --level;
    const std::optional<Change> earlier = change(record.earlier[level]);
    if (!earlier) return std::nullopt;
    record = earlier->record;
  }
  return record.is_deletion() ? std::nullopt : std::optional(record);
}

void Reader::walk(Table table, etcd::KeyRange range, Direction direction,
                  std::optional<std::string_view> after, const Visit& visit) {
  const auto visit_row = [&](std::string_view key, std::string_view row) {
    return range.contains(key) && visit_rows() && visit(key, Record::decode(row));
  };
  if (direction == Direction::kDescending) {
    if (!after && range.end != etcd::KeyRange::kNoEnd) after = range.end;
    body_.for_each_back(table, after, visit_row);
  } else if (after) {
    body_.for_each(table, Joined(*after, NumberBytes::u8(0)), visit_row);
  } else {
    body_.for_each(table, range.key, visit_row);
  }
}

void Reader::for_each(etcd::KeyRange range, int64_t revision, Direction direction,
                      const Visit& visit) {
  const bool is_past = revision < state_.revision;
  if (!range.is_single()) {
    return is_past ? for_each_in_past(range, revision, direction, visit)
                   : walk(kKeys, range, direction, std::nullopt, visit);
  }
  if (!visit_rows()) return;
  std::optional<Record> record = find(range.key);
  if (!record && is_past) record = find_in(kDeleted, range.key);
  if (record && is_past) record = resolve(*record, revision);
  if (record) visit(range.key, *record);
}

// Merges the keys that exist with those that were deleted.
void Reader::for_each_in_past(etcd::KeyRange range, int64_t revision, Direction direction,
                              const Visit& visit) {
  bool goes_on = true;
  const auto show = [&](std::string_view key, const Record& newest) {
    const std::optional<Record> record = resolve(newest, revision);
    return goes_on = !is_exhausted_ && (!record || visit(key, *record));
  };
  std::optional<std::pair<std::string, Record>> deleted;  // the next one that was not shown
  // Shows the deleted keys before `limit`, or all.
  const auto show_deleted = [&](std::optional<std::string_view> limit, bool begins) {
    const auto is_before = [&](std::string_view key) {
      return !limit || (direction == Direction::kAscending ? key < *limit : key > *limit);
    };
    std::optional<std::string> after;
    if (!begins) {
      if (!deleted || !is_before(deleted->first) || !show(deleted->first, deleted->second)) return;
      after = std::exchange(deleted, std::nullopt)->first;
    }
    walk(kDeleted, range, direction, after, [&](std::string_view key, const Record& record) {
      if (is_before(key)) return show(key, record);
      deleted.emplace(key, record);
      return false;
    });
  };
  bool begins = true;
  walk(kKeys, range, direction, std::nullopt, [&](std::string_view key, const Record& record) {
    show_deleted(key, std::exchange(begins, false));
    return goes_on && show(key, record);
  });
  if (goes_on) show_deleted(std::nullopt, begins);
}

uint64_t Reader::count_now(etcd::KeyRange range) {
  if (range.end == etcd::KeyRange::kNoEnd) {
    return state_.keys - std::min(state_.keys, ranks().before(range.key));
  }
  return range.key < range.end ? ranks().between(range.key, range.end) : 0;
}

// The count at an old revision follows from the later changes, or from the keys if those are fewer.
uint64_t Reader::count(etcd::KeyRange range, int64_t revision) {
  uint64_t keys = range.is_single() ? 0 : count_now(range);
  const auto later_revisions = static_cast<uint64_t>(state_.revision - revision);
  if (range.is_single() || later_revisions > keys) {
    keys = 0;
    for_each(range, revision, Direction::kAscending,
             [&keys](std::string_view, const Record&) { return ++keys > 0; });
  } else if (later_revisions > 0) {
    for_each_change({static_cast<uint64_t>(revision) + 1, 0}, [&](const Change& later) {
      if (!range.contains(later.key)) return true;
      keys += later.record.is_deletion() ? 1U : 0U;
      keys -= later.record.is_creation() ? 1U : 0U;
      return true;
    });
  }
  return keys;
}

void Reader::for_each_change(EventId from, FunctionRef<bool(const Change&)> visit) {
  body_.for_each(kChanges, id_key(from), [&](std::string_view, std::string_view row) {
    return visit_rows() && visit(Change::decode(row));
  });
}

}  // namespace kvorum::command::mvcc
