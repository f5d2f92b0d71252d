// Compaction of the MVCC database. It raises the floor at once. Due work later removes what the
// changes up to the floor have replaced, in steps.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "state/collection/body.h"
#include "state/mvcc/rows.h"

namespace kvorum::command::mvcc {

// `revision` must be above the floor, and not above the current revision. Nothing is removed for
// `delay_ms`, so that responses and watches that are under way can finish.
void compact(Keyspace& keys, int64_t revision, UnixMillis delay_ms);

// The revision that was current at `time`, or an earlier one. 0 if that is not known any more.
int64_t revision_at(Keyspace& keys, UnixMillis time);

// The row of due work that makes the removal go on. It also clears the database for an import.
std::string removal_row();

// Does a piece of DueWork::kCompact, whose row and name are given. Returns how much of
// `rows_max` it has used.
uint64_t continue_compaction(Keyspace& keys, std::string_view row, std::string_view name,
                             uint64_t rows_max);

// One step of the removal, over at most `changes_max` changes. The caller stores the state. In a
// large database, each long value has a page of its own on the disk, which its removal reads and
// rewrites. The step removes at most `pages_max` of those, and returns their number.
uint64_t remove_replaced(Body& body, State& state, uint64_t changes_max, uint64_t pages_max);

}  // namespace kvorum::command::mvcc
