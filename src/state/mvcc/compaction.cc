#include "state/mvcc/compaction.h"

#include <algorithm>
#include <string>

#include "state/collection/due_work.h"
#include "state/mvcc/import.h"
#include "state/mvcc/writer.h"

namespace kvorum::command::mvcc {

namespace {

// A step may have to read so much from the disk, while all writes wait.
constexpr size_t kRemovalStepBytesMax = 512 << 10;
// Smaller databases have their inner pages in memory.
constexpr uint64_t kLargeDatabaseBytes = uint64_t{1} << 30;
// Beside what writes remove, due work takes these pages so slowly that write-backs keep up.
constexpr uint64_t kRemovalStepPagesMax = 32;
constexpr UnixMillis kPagesPeriodMs = 128;

// A put stays until the next change of its key is compacted. The changes at the floor itself all
// stay, for a watch that begins there, so the next compaction walks them again.
void remove_for(Body& body, State& state, const std::string& key, const Record& record,
                uint64_t& pages) {
  const bool is_below = record.revision() < state.removable;
  const EventId replaced = record.earlier[0];
  if (!record.is_creation() &&
      (replaced.revision == record.id.revision ? is_below : record.id >= state.removed_to)) {
    erase_change(body, state, replaced, key.size(), record.replaced_bytes);
    if (record.replaced_bytes > kInlineValueBytesMax && state.bytes > kLargeDatabaseBytes) ++pages;
  }
  if (!record.is_deletion() || !is_below) return;
  erase_change(body, state, record.id, key.size(), 0);
  const std::optional<std::string_view> last = body.find(kDeleted, key);
  if (last && Record::decode(*last).id == record.id) body.erase(kDeleted, key);
}

void remove_marks_below(Body& body, uint64_t revision) {
  body.for_each(kMarks, {}, [&](std::string_view time, std::string_view marked) {
    if (ByteReader(marked).varint() + 1 >= revision) return false;
    body.erase(kMarks, time);
    return true;
  });
}

void begin_removal_at(Keyspace& keys, UnixMillis time, int64_t revision) {
  keys.put_element(Joined(due_row(time, DueWork::kCompact),
                          NumberBytes::u64_be(static_cast<uint64_t>(revision))),
                   {});
}

}  // namespace

std::string removal_row() {
  return due_row(kAnyTime, DueWork::kCompact);
}

void compact(Keyspace& keys, int64_t revision, UnixMillis delay_ms) {
  State state = State::read(keys.view());
  state.floor = revision;
  Body(keys, kBody).put(kState, {}, state.encode());
  begin_removal_at(keys, keys.now() + delay_ms, revision);
}

int64_t revision_at(Keyspace& keys, UnixMillis time) {
  const State state = State::read(keys.view());
  if (time >= state.marked_at + kMarkPeriodMs) return state.revision;
  int64_t revision = 0;
  const NumberBytes end = NumberBytes::u64_be(time + 1);
  Body(keys, kBody).for_each_back(kMarks, end, [&](std::string_view, std::string_view marked) {
    revision = static_cast<int64_t>(ByteReader(marked).varint());
    return false;
  });
  return revision;
}

// A row with a time only begins or resumes the removal. Work with a time would hold up the expiry
// of leases and fields, so the steps have none.
uint64_t continue_compaction(Keyspace& keys, std::string_view row, std::string_view name,
                             uint64_t rows_max) {
  Body body(keys, kBody);
  State state = State::read(keys.view());
  if (name.empty() && state.is_clearing()) {
    Importer importer(keys);
    importer.continue_clearing(rows_max * keys.size_limits().removal_speedup);
    if (!importer.state().is_clearing()) keys.erase_element(row);
    return rows_max;
  }
  uint64_t pages = 0;
  if (name.empty()) {
    pages = remove_replaced(body, state, rows_max, kRemovalStepPagesMax);
  } else {
    state.allow_removal(static_cast<int64_t>(get_u64_be(name.data())));
    keys.put_element(removal_row(), {});
  }
  if (!name.empty() || !state.has_rows_to_remove() || pages > 0) keys.erase_element(row);
  if (pages > 0 && state.has_rows_to_remove()) {
    // At a fixed moment, so that the removals of several compactions become one.
    begin_removal_at(keys, (keys.now() / kPagesPeriodMs + 1) * kPagesPeriodMs, state.removable);
  }
  body.put(kState, {}, state.encode());
  return name.empty() ? rows_max : 1;
}

uint64_t remove_replaced(Body& body, State& state, uint64_t changes_max, uint64_t pages_max) {
  const EventId end{static_cast<uint64_t>(state.removable) + 1, 0};
  EventId next = end;
  uint64_t changes = 0;
  uint64_t pages = 0;
  size_t bytes = 0;
  std::string key;
  body.for_each(kChanges, id_key(state.walked_to), [&](std::string_view, std::string_view row) {
    const Change change = Change::decode(row);
    if (change.record.id >= end || changes == changes_max || pages == pages_max ||
        bytes >= kRemovalStepBytesMax) {
      next = std::min(end, change.record.id);
      return false;
    }
    ++changes;
    bytes += row.size();
    key = change.key;
    remove_for(body, state, key, change.record, pages);
    return true;
  });
  state.walked_to = next;
  state.removed_to = std::max(state.removed_to, next);
  remove_marks_below(body, std::min(next.revision, end.revision - 1));
  return pages;
}

}  // namespace kvorum::command::mvcc
