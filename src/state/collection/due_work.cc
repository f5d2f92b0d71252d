#include "state/collection/due_work.h"

#include <algorithm>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/check.h"
#include "base/short_bytes.h"
#include "state/collection/hash.h"
#include "state/collection/stored.h"
#include "state/memory/portions.h"
#include "state/mvcc/compaction.h"
#include "state/mvcc/leases.h"

namespace kvorum::command {
namespace {

constexpr char kDuePrefix = '\0';
constexpr size_t kTimeBytes = 8;
constexpr size_t kNameAt = 1 + kTimeBytes + 1;

UnixMillis time_of(std::string_view row) {
  return get_u64_be(row.data() + 1);
}

bool is_due_work(std::string_view row) {
  return row.front() == kDuePrefix;
}

struct Piece {
  std::string row;
  std::string progress;
};

// The row that begins at `start` or after it, if its time is at most `latest`.
std::optional<Piece> piece_from(storage::View& view, std::string_view start, UnixMillis latest) {
  std::optional<Piece> piece;
  const std::string_view prefix(&kDuePrefix, 1);
  view.for_each_element_of(prefix, std::max(prefix, start),
                           [&](std::string_view row, std::string_view progress) {
                             if (is_due_work(row) && time_of(row) <= latest) {
                               piece = {std::string(row), std::string(progress)};
                             }
                             return false;
                           });
  return piece;
}

std::string begin_of(UnixMillis time) {
  std::string row(1, kDuePrefix);
  ByteWriter(row).u64_be(time);
  return row;
}

std::optional<Piece> next_piece(Keyspace& keys) {
  std::optional<Piece> due = piece_from(keys.view(), {}, keys.now());
  return due ? due : piece_from(keys.view(), begin_of(kAnyTime), kAnyTime);
}

// Removes rows from `start` on while they are `abandoned`. Returns how many rows it changed.
template <class Abandoned>
uint64_t remove_rows(Keyspace& keys, const Piece& piece, std::string_view start, uint64_t rows_max,
                     const Abandoned& abandoned) {
  std::string last;
  std::string next;
  uint64_t rows = 0;
  uint64_t bytes = 0;
  keys.view().for_each_element(start, [&](std::string_view row, std::string_view) {
    if (!abandoned(row)) return false;
    if (rows == rows_max) {
      next = row;
      return false;
    }
    assign_bytes(last, row);
    ++rows;
    bytes += row.size();
    return true;
  });
  if (rows > 0) keys.erase_elements(start, last, rows, bytes);
  if (next.empty()) {
    keys.erase_element(piece.row);
  } else {
    keys.put_element(piece.row, next);
  }
  return rows + 1;
}

uint64_t remove_body(Keyspace& keys, const Piece& piece, uint64_t rows_max) {
  const std::string_view body = std::string_view(piece.row).substr(kNameAt);
  return remove_rows(keys, piece, piece.progress.empty() ? body : std::string_view(piece.progress),
                     rows_max, [body](std::string_view row) { return row.starts_with(body); });
}

uint64_t remove_range(Keyspace& keys, const Piece& piece, uint64_t rows_max) {
  const std::string_view until = std::string_view(piece.row).substr(kNameAt);
  return remove_rows(keys, piece, piece.progress, rows_max,
                     [until](std::string_view row) { return row < until; });
}

// Returns how many rows it changed, roughly. The hash schedules the rest of its fields itself.
uint64_t expire_fields(Keyspace& keys, const Piece& piece, uint64_t fields_max) {
  const std::string stored = piece.row.substr(kNameAt);
  const std::optional<std::string> key = keys.keys().qualified_name(stored);
  if (!key) {
    keys.remove_replaced(stored);
    return 1;
  }
  const std::optional<storage::Record> record = keys.open(*key);
  if (!record) return 1;  // the key has expired as well
  HashEdit hash(keys, *key, record);
  const uint64_t removed = hash.remove_due(fields_max);
  hash.finish();
  constexpr uint64_t kForTheHash = 5;
  return removed + kForTheHash;
}

uint64_t remove_space(Keyspace& keys, const Piece& piece, uint64_t keys_max) {
  const uint32_t space = get_u32_be(piece.row.data() + kNameAt);
  const auto walk = [&](std::optional<std::string_view>, const AddName& add) {
    keys.keys().for_each_in_space(
        space, [&](std::string_view name, const storage::Record&) { return add(name); });
  };
  const uint64_t removed = handle_in_portions(keys, keys_max, walk, [&](const std::string& name) {
    keys.remove_replaced(name);
    return true;
  });
  if (removed < keys_max) keys.erase_element(piece.row);
  return removed + 1;
}

uint64_t do_piece(Keyspace& keys, const Piece& piece, uint64_t rows_max) {
  switch (static_cast<DueWork>(piece.row[kNameAt - 1])) {
    case DueWork::kRemoveBody:
      return remove_body(keys, piece, rows_max);
    case DueWork::kExpireFields:
      return expire_fields(keys, piece, rows_max);
    case DueWork::kRemoveSpace:
      return remove_space(keys, piece, rows_max);
    case DueWork::kRemoveRows:
      return remove_range(keys, piece, rows_max);
    case DueWork::kRepairKeys:
      keys.keys().repair(rows_max);
      return rows_max;
    case DueWork::kExpireLease:
      return mvcc::expire_lease(keys, piece.row, name_of_due_work(piece.row));
    case DueWork::kCompact:
      return mvcc::continue_compaction(keys, piece.row, name_of_due_work(piece.row), rows_max);
    case DueWork::kDatabases:
    case DueWork::kSpaceBudget:
    case DueWork::kRemovals:
      break;
  }
  CHECK(false, "unknown work is due");
  return 0;
}

}  // namespace

std::string due_row(UnixMillis time, DueWork work) {
  std::string row = begin_of(time);
  row.push_back(static_cast<char>(work));
  return row;
}

std::string_view name_of_due_work(std::string_view row) {
  return row.substr(kNameAt);
}

void for_each_due_row(storage::View& view, DueWork work, std::optional<std::string_view> after,
                      UnixMillis until, FunctionRef<bool(std::string_view row)> visit) {
  const std::string start = std::string(after.value_or("")) + kDuePrefix;
  view.for_each_element_of({&kDuePrefix, 1}, start, [&](std::string_view row, std::string_view) {
    if (!is_due_work(row) || time_of(row) >= until) return false;
    return static_cast<DueWork>(row[kNameAt - 1]) != work || visit(row);
  });
}

UnixMillis first_due(storage::View& view) {
  const UnixMillis deadline = view.first_deadline();
  const std::optional<Piece> first = piece_from(view, {}, kAnyTime);
  if (!first) return deadline;
  const UnixMillis time = time_of(first->row);
  if (time == kAnyTime || piece_from(view, begin_of(kAnyTime), kAnyTime)) return kLongAgo;
  return deadline != 0 ? std::min(deadline, time) : time;
}

std::string expire_fields_row(std::string_view stored_name, UnixMillis deadline) {
  std::string row = due_row(deadline, DueWork::kExpireFields);
  row.append(stored_name);
  return row;
}

std::string abandoned_body_row(EventId body) {
  std::string row = due_row(kAnyTime, DueWork::kRemoveBody);
  append_body_id(row, body);
  return row;
}

void abandon_body(Keyspace& keys, EventId body) {
  keys.put_element(abandoned_body_row(body), {});
}

void abandon_rows(Keyspace& keys, const std::string& from, std::string_view until) {
  std::string row = due_row(kAnyTime, DueWork::kRemoveRows);
  row.append(until);
  keys.put_element(row, from);
}

AbandonedRows abandoned_rows(Keyspace& keys, std::string_view body) {
  AbandonedRows abandoned;
  const std::string work = due_row(kAnyTime, DueWork::kRemoveRows);
  const std::string of_body = work + std::string(body);
  keys.view().for_each_element_of(of_body, of_body,
                                  [&](std::string_view row, std::string_view from) {
                                    if (!row.starts_with(of_body)) return false;
                                    abandoned.emplace(from, row.substr(work.size()));
                                    return true;
                                  });
  return abandoned;
}

void abandon_space(Keyspace& keys, uint32_t space) {
  std::string row = due_row(kAnyTime, DueWork::kRemoveSpace);
  ByteWriter(row).u32_be(space);
  keys.put_element(row, {});
}

bool removes_abandoned(std::string_view row) {
  if (row.size() < kNameAt || !is_due_work(row)) return false;
  const auto work = static_cast<DueWork>(row[kNameAt - 1]);
  return work == DueWork::kRemoveBody || work == DueWork::kRemoveRows ||
         work == DueWork::kRemoveSpace || work == DueWork::kCompact;
}

uint64_t abandoned_bytes(Keyspace& keys, std::string_view row, std::string_view progress,
                         uint64_t enough) {
  const auto work = static_cast<DueWork>(row[kNameAt - 1]);
  const std::string_view name = row.substr(kNameAt);
  uint64_t bytes = 0;
  const auto count_rows = [&](std::string_view start, const auto& is_abandoned) {
    keys.view().for_each_element(start, [&](std::string_view key, std::string_view value) {
      if (!is_abandoned(key)) return false;
      bytes += key.size() + value.size();
      return bytes < enough;
    });
  };
  const auto count_body = [&](std::string_view body) {
    count_rows(body, [body](std::string_view key) { return key.starts_with(body); });
  };
  if (work == DueWork::kRemoveBody) count_body(name);
  if (work == DueWork::kRemoveRows) {
    count_rows(progress, [name](std::string_view key) { return key < name; });
  }
  if (work != DueWork::kRemoveSpace) return bytes;
  keys.keys().for_each_in_space(
      get_u32_be(name.data()), [&](std::string_view key, const storage::Record& record) {
        bytes += key.size() + record.value.size();
        if (record.header.type == storage::kChunkedString) {
          count_body(body_id_bytes(StringHead::decode(record.value).body));
        } else if (record.header.type != storage::ValueType::kString) {
          if (const auto large = read_large(record.value)) count_body(body_id_bytes(large->body));
        }
        return bytes < enough;
      });
  return bytes;
}

void do_due_work(Keyspace& keys, uint64_t rows_max) {
  for (uint64_t left = rows_max; left > 0 && !keys.failed();) {
    const std::optional<Piece> piece = next_piece(keys);
    if (!piece) return;
    left -= std::min(left, do_piece(keys, *piece, left));
  }
  remove_abandoned_rows(keys, rows_max * (keys.size_limits().removal_speedup - 1));
}

void remove_abandoned_rows(Keyspace& keys, uint64_t rows_max) {
  constexpr uint64_t kPortionRows = 1 << 14;
  for (const DueWork work : {DueWork::kRemoveBody, DueWork::kRemoveRows}) {
    const std::string first = due_row(kAnyTime, work);
    while (rows_max > 0 && !keys.failed()) {
      const std::optional<Piece> piece = piece_from(keys.view(), first, kAnyTime);
      if (!piece || !piece->row.starts_with(first)) break;
      rows_max -= std::min(rows_max, do_piece(keys, *piece, std::min(rows_max, kPortionRows)));
    }
  }
}

}  // namespace kvorum::command
