// Work that becomes due at some time, besides the expiry of keys. It is recorded in the replicated
// state, and the items that remove due keys also do this work, in bounded steps.
//
// Each piece of work is an element row. No body id begins with a zero byte, so these rows are the
// first in the table, in the order of time. Work that nobody waits for comes last.
//
//   row = 0x00 time:u64be kind:u8 name -> progress
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "state/keyspace.h"
#include "storage/store/store.h"

namespace kvorum::command {

enum class DueWork : uint8_t {
  kRemoveBody = 1,    // name: the body's id; progress: the key of the next row
  kExpireFields = 2,  // name: the stored name of a hash
  kRemoveSpace = 3,   // name: the number of a replaced space (databases.h), u32be
  kDatabases = 4,     // never due; progress: see Databases
  kRemoveRows = 5,    // name: the row after the last one; progress: the next row
  kRepairKeys = 6,    // since feature level 6; see KeyStore::repair
  kSpaceBudget = 7,   // never due; since feature level 11; see space_budget.h
  kRemovals = 8,      // never due; since feature level 12; see removals.h
  kExpireLease = 9,   // name: the lease:u64be; since feature level 12; see mvcc/leases.h
  kCompact = 10,      // name: a revision:u64be, or none; since level 12; see mvcc/compaction.h
};

// The earliest time at which keys expire or other work is due; 0: never.
UnixMillis first_due(storage::View& view);
// Its result for work that has no deadline.
inline constexpr UnixMillis kLongAgo = 1;

inline constexpr UnixMillis kNeverDue = std::numeric_limits<UnixMillis>::max();
// What nobody waits for is always due, but comes after what has a deadline: the rows of a large
// collection must not delay the fields that expire.
inline constexpr UnixMillis kAnyTime = kNeverDue - 1;

// The beginning of the rows for this work.
std::string due_row(UnixMillis time, DueWork work);
std::string_view name_of_due_work(std::string_view row);
// The rows of this work that is due before `until`, behind the row `after`, while `visit` agrees.
void for_each_due_row(storage::View& view, DueWork work, std::optional<std::string_view> after,
                      UnixMillis until, FunctionRef<bool(std::string_view row)> visit);
// The row that records that fields of a hash expire.
std::string expire_fields_row(std::string_view stored_name, UnixMillis deadline);

// Records that the rows of a body are no longer needed.
void abandon_body(Keyspace& keys, EventId body);
std::string abandoned_body_row(EventId body);

// The same for the rows from one key to another, which is not included. No two pieces of such work
// may end at the same key.
void abandon_rows(Keyspace& keys, const std::string& from, std::string_view until);
// What was given to abandon_rows() for a body, and is not removed yet: from where, until where.
using AbandonedRows = std::map<std::string, std::string, std::less<>>;
AbandonedRows abandoned_rows(Keyspace& keys, std::string_view body);

void abandon_space(Keyspace& keys, uint32_t space);

// Whether the row is a piece of work that one of the three functions above, or a compaction, has
// recorded.
bool removes_abandoned(std::string_view row);
// The keys and values that such work will remove, counted until they reach `enough` bytes.
uint64_t abandoned_bytes(Keyspace& keys, std::string_view row, std::string_view progress,
                         uint64_t enough);

// Does the work that is due, but changes at most `rows_max` rows. Abandoned rows are cheap to
// remove, so SizeLimits::removal_speedup times as many of them may go.
void do_due_work(Keyspace& keys, uint64_t rows_max);

// Removes at most so many abandoned rows. Heavy writes call this in proportion to their weight:
// otherwise they could abandon rows faster than the leader's items remove them.
void remove_abandoned_rows(Keyspace& keys, uint64_t rows_max);

}  // namespace kvorum::command
