// WorkLimits: how much one write may do, while all other writes wait for it. All nodes must stop it
// at the same point, so a batch contains the limits of the node that received its writes.
#pragma once

#include <algorithm>
#include <cstdint>

#include "base/feature_level.h"
#include "state/database.h"

namespace kvorum::command {

// The initial values apply to batches without limits, so they must never change.
struct WorkLimits {
  uint64_t bulk_rows_max = 1 << 17;  // see BulkChange; 0 means no limit since kAnySize
  uint64_t script_steps_max = 20'000'000;
  uint64_t script_bytes_max = 64 << 20;
  uint64_t key_bytes_max = 64 << 10;   // of the keys that a script writes
  uint64_t databases = kLowDatabases;  // that a command or a script can name
  uint64_t returned_bytes_max = 0;     // see may_return(); 0: no limit

  bool operator==(const WorkLimits&) const = default;
};

inline constexpr uint64_t kValueBytesMaxDefault = 8 << 20;

// Below kAnySize, the maximum weight of a transaction, in values of the maximum size.
inline constexpr uint64_t kTransactionValuesMax = 4;

// More than anything reaches, but small enough to be added to.
inline constexpr uint64_t kNoLimit = uint64_t{1} << 62;

// See Keyspace::sort_bytes().
inline constexpr uint64_t kSortBytesMin = 16 << 20;

// Redis would draw random elements until it has no memory left.
inline constexpr uint64_t kDrawsMax = 100'000'000;

// Everything about sizes that depends on the feature level. The initial values are those since
// kAnySize. Results depend on them, so a change needs a new level.
struct SizeLimits {
  uint64_t arguments_max = kNoLimit;  // of a write

  // Counts beyond these are lowered without an error.
  uint64_t popped_max = kNoLimit;
  uint64_t popped_list_bytes_max = kNoLimit;
  bool pops_fewer_than_bulk = false;  // ZPOPMIN stops at bulk_rows_max, and is not refused
  uint64_t scanned_max = kNoLimit;
  uint64_t trimmed_entries_max = kNoLimit;  // of a stream, unless fewer remain
  uint64_t delivered_max = kNoLimit;        // by XREADGROUP and XAUTOCLAIM
  uint64_t delivered_bytes_max = kNoLimit;

  // Commands beyond these are refused.
  uint64_t bulk_rows_if_zero = kNoLimit;  // what a bulk_rows_max of 0 stands for
  uint64_t draws_max = kDrawsMax;
  uint64_t trimmed_blocks_max = kNoLimit;  // of a list
  uint64_t forgotten_max = kNoLimit;       // pending entries of a consumer that is removed
  uint64_t restored_rows_max = kNoLimit;
  uint64_t read_bytes_max = kNoLimit;  // see ReadAllowance
  // Of a transaction: its weight, and the steps of its reads (Keyspace::spend).
  uint64_t transaction_weight_max = kNoLimit;
  uint64_t transaction_steps_max = kNoLimit;
  // Of the replies to a transaction's reads, and of what an entry removes and returns.
  uint64_t reply_bytes_max = kNoLimit;
  uint64_t sorted_element_bytes = 32;  // what SORT counts for an element besides its length

  // These only decide how work is done, which shows in rows, weights and the order of replies.
  bool merges_sets = true;             // see for_each_merged()
  uint64_t portion_max = 1 << 16;      // changes of a sorted set that are held in memory
  uint64_t drawn_share = 32;           // a sample of less than this share is drawn; see Elements
  uint64_t counted_rows_max = 1024;    // see Ranks::Table
  uint64_t walked_rows_max = 32;       // the same
  bool lists_get_upper_groups = true;  // see ListBlocks
  uint64_t dropped_singly_max = 4096;  // elements; see ListBlocks::drop()
  uint64_t removal_speedup = 16;       // see do_due_work()
  bool writes_remove_rows = true;      // see remove_abandoned_rows()
};

// What so many values take, or values of the default size if that is more.
constexpr uint64_t bytes_of_values(uint64_t values, uint64_t value_bytes_max) {
  return values * std::max(value_bytes_max, kValueBytesMaxDefault);
}

constexpr SizeLimits size_limits(FeatureLevel level,
                                 uint64_t value_bytes_max = kValueBytesMaxDefault) {
  if (level.has_any_size()) return {};
  return {.arguments_max = 1 << 17,
          .popped_max = 5000,
          .popped_list_bytes_max = value_bytes_max,
          .pops_fewer_than_bulk = true,
          .scanned_max = 1 << 20,
          .trimmed_entries_max = 50'000,
          .delivered_max = 2000,
          .delivered_bytes_max = 8 << 20,
          .bulk_rows_if_zero = 0,
          .draws_max = 1 << 20,
          .trimmed_blocks_max = 4000,
          .forgotten_max = 4000,
          .restored_rows_max = 1 << 20,
          .read_bytes_max = bytes_of_values(8, value_bytes_max),
          .transaction_weight_max = kTransactionValuesMax * value_bytes_max,
          .transaction_steps_max = 4 << 20,
          .reply_bytes_max = bytes_of_values(kTransactionValuesMax, value_bytes_max),
          .sorted_element_bytes = 80,
          .merges_sets = false,
          .portion_max = kNoLimit,
          .drawn_share = 3,
          .counted_rows_max = 256,
          .walked_rows_max = 256,
          .lists_get_upper_groups = false,
          .dropped_singly_max = kNoLimit,
          .removal_speedup = 1,
          .writes_remove_rows = false};
}

inline constexpr SizeLimits kLegacySizeLimits = size_limits(FeatureLevel());

}  // namespace kvorum::command
