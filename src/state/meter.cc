#include "state/meter.h"

#include <algorithm>
#include <utility>

#include "state/cache/cache_keeper.h"
#include "state/collection/due_work.h"
#include "state/collection/stored.h"
#include "state/history_recorder.h"
#include "state/keyspace.h"
#include "state/string_value.h"

namespace kvorum::command {
namespace {

// With more room than this, writes are spared the lookups of an exact count.
constexpr uint64_t kAmpleRoomBytes = 1 << 30;
constexpr uint64_t kGuessedBytesMax = 64 << 20;
// More than the events of an ordinary part of an entry, so that a full disk leaves no gap for it.
constexpr uint64_t kHistoryRoomMin = 8 << 20;
constexpr uint64_t kUnaskedBytesMax = 1 << 20;
constexpr size_t kRecentRows = 4096;
// A renewal may change so much of a string for free, such as a time in it.
constexpr int64_t kRenewedBytesMax = 256;

// The store may compress a longer value of a key to almost nothing (record_compression.h), so only
// a short one certainly leaves room. Element rows are not compressed.
constexpr size_t kUncompressedBytesMax = 80;

int64_t row_bytes(std::string_view key, size_t value_bytes = 0) {
  return static_cast<int64_t>(key.size() + value_bytes + kRowOverheadBytes);
}

int64_t difference(size_t after, size_t before) {
  return static_cast<int64_t>(after) - static_cast<int64_t>(before);
}

// In bytes for a string, otherwise in elements.
uint64_t length_of(const storage::Record& record) {
  if (record.header.type == storage::kChunkedString) return StringHead::decode(record.value).size;
  return holds_string(record) ? record.value.size() : count_of_stored(record.value);
}

// Counters and deadlines grow by less.
bool is_extended(std::string_view old, std::string_view value) {
  return value.size() > old.size() + kRowOverheadBytes;
}

// The bytes between what both have at their beginning and at their end.
int64_t differing_bytes(std::string_view old, std::string_view value) {
  const auto same = std::ranges::mismatch(old, value).in1 - old.begin();
  old.remove_prefix(static_cast<size_t>(same));
  value.remove_prefix(static_cast<size_t>(same));
  return value.rend() -
         std::mismatch(old.rbegin(), old.rend(), value.rbegin(), value.rend()).second;
}

bool is_subsequence(std::string_view part, std::string_view whole) {
  size_t found = 0;
  for (const char byte : whole) found += found < part.size() && part[found] == byte ? 1 : 0;
  return found == part.size();
}

// By how much the disk may grow if a key's value is replaced.
int64_t growth_of_value(const storage::Record& old, const storage::Record& record) {
  const int64_t longer = difference(record.value.size(), old.value.size());
  if (holds_string(old) || holds_string(record)) {
    return old.value.size() <= kUncompressedBytesMax ? longer
                                                     : differing_bytes(old.value, record.value);
  }
  const auto old_large = read_large(old.value);
  const auto large = read_large(record.value);
  // Elements pass through such a row on their way to and from the body.
  if (old_large && large && old_large->body == large->body && old_large->count != large->count) {
    return large->count < old_large->count ? 0 : std::max<int64_t>(longer, 0);
  }
  if (old.value.size() <= kUncompressedBytesMax) return longer;
  const std::string_view elements =
      record.value.substr(std::min(kSmallHeadBytesMax, record.value.size()));
  if (length_of(record) < length_of(old) && is_subsequence(elements, old.value)) return 0;
  return differing_bytes(old.value.substr(kSmallCountEnd), record.value.substr(kSmallCountEnd));
}

}  // namespace

storage::Transaction& Meter::begin(storage::Transaction& transaction, UnixMillis stamp) {
  inner_ = &transaction;
  budget_ = stored_ = read_space_budget(transaction);
  metered_ = budget_.has_value();
  exact_ = metered_ && budget_->room() < kAmpleRoomBytes;
  stopped_ = cut_ = erased_all_ = lacks_memory_ = false;
  history_bytes_ = transaction.applied_state().history.bytes;
  guessed_bytes_ = bytes_after_stop_ = unasked_bytes_ = 0;
  counts_ = {};
  ++counts_begun_;
  room_of_write_.reset();
  history_.begin(metered_ ? *this : transaction, stamp);
  if (!metered_) return transaction;
  history_.limit_growth(budget_->room() / 2, std::max(budget_->room_with_spare(), kHistoryRoomMin));
  return *this;
}

void Meter::end() {
  if (!budget_) return;
  take_counts();
  const uint64_t history_bytes = inner_->applied_state().history.bytes;
  budget_->used += history_bytes - std::min(history_bytes, history_bytes_);
  if (budget_ != stored_ || erased_all_) write_space_budget(*inner_, *budget_);
}

void Meter::set_limit(uint64_t limit, uint64_t spare) {
  budget_ = {budget_.value_or(SpaceBudget()).used, std::min(limit, kNoLimit),
             std::min(spare, kNoLimit)};
}

// What is freed helps no later write, because the disk gets it back only after a checkpoint.
void Meter::take_counts() {
  budget_->used += static_cast<uint64_t>(std::max<int64_t>(counts_.growth, 0));
  counts_ = {};
  ++counts_begun_;
}

void Meter::begin_write() {
  if (!metered_) return;
  take_counts();
  room_of_write_ = budget_->room_with_spare();
  event_bytes_ = history_.event_bytes();
}

void Meter::exempt(FunctionRef<void()> change) {
  const Counts counts = counts_;
  const std::optional<uint64_t> room = std::exchange(room_of_write_, std::nullopt);
  change();
  counts_ = counts;
  room_of_write_ = room;
}

uint64_t Meter::room_left() const {
  const auto added = static_cast<uint64_t>(std::max<int64_t>(counts_.growth, 0));
  return room_of_write_ ? *room_of_write_ - std::min(*room_of_write_, added) : kNoLimit;
}

// The events of a write that adds nothing are free: on a full disk, the history drops as much as it
// gains. The spare is for draining queues, and for all that only edits or indexes what is there.
bool Meter::end_write(Keyspace& keys) {
  if (!metered_) return true;
  room_of_write_.reset();
  keys.cache_keeper().settle(keys);
  if (counts_.growth > 0 && counts_.purpose != Purpose::kRemoval) {
    const bool only_adds =
        counts_.purpose == Purpose::kAddition || (counts_.extends && !counts_.removes);
    const uint64_t needed =
        static_cast<uint64_t>(counts_.growth) + history_.event_bytes() - event_bytes_;
    if (needed > (only_adds ? budget_->room() : budget_->room_with_spare())) return false;
  }
  take_counts();
  return true;
}

void Meter::note_guess(uint64_t bytes) {
  guessed_bytes_ += bytes;
  exact_ = guessed_bytes_ > kGuessedBytesMax;
}

void Meter::note_changed(uint64_t bytes) {
  if (stopped_) {
    cut_ = (bytes_after_stop_ += bytes) > limits_.bytes_before_cut;
  } else if ((unasked_bytes_ += bytes) > kUnaskedBytesMax && room_of_write_ && has_memory_) {
    unasked_bytes_ = 0;
    stopped_ = lacks_memory_ = !has_memory_();
  }
}

void Meter::count(int64_t growth, uint64_t changed) {
  note_changed(changed);
  counts_.growth += growth;
  counts_.changed += changed;
  counts_.largest = std::max(counts_.largest, changed);
  if (!room_of_write_) return;
  stopped_ |= counts_.growth > static_cast<int64_t>(std::max(*room_of_write_, kPassingBytesMin)) ||
              counts_.changed > std::max(*room_of_write_, limits_.changed_bytes_min) +
                                    limits_.largest_rows * counts_.largest;
}

void Meter::count_guess(uint64_t bytes) {
  count(static_cast<int64_t>(bytes), bytes);
  note_guess(bytes);
}

Meter::Recent& Meter::recent(std::string_view key) {
  if (recent_.empty()) recent_.resize(kRecentRows);
  const uint64_t name = Removal::name_of(key);
  Recent& row = recent_[name % kRecentRows];
  if (row.name != name || row.counts != counts_begun_) row = {name, counts_begun_};
  return row;
}

void Meter::count_row(std::string_view key, size_t value_bytes, int64_t growth) {
  const auto bytes = static_cast<uint64_t>(row_bytes(key, value_bytes));
  Recent& row = recent(key);
  const uint64_t more = bytes - std::min(bytes, row.bytes);
  row.bytes += more;
  growth = std::min(growth, difference(bytes, std::min(bytes, row.fresh_bytes)));
  row.fresh_bytes =
      static_cast<uint64_t>(std::max<int64_t>(static_cast<int64_t>(row.fresh_bytes) + growth, 0));
  count(growth, more);
}

void Meter::count_deadline(std::string_view key, UnixMillis before, UnixMillis after) {
  if (before == after) return;
  const int64_t erased = before != 0 ? row_bytes(key) : 0;
  const int64_t added = after != 0 ? row_bytes(key) : 0;
  count(added - erased, static_cast<uint64_t>(added + erased));
}

void Meter::put(std::string_view key, const storage::KeyHeader& header, std::string_view value) {
  const int64_t name_bytes = row_bytes(key);
  if (!exact_) {
    const int64_t names = header.deadline != 0 ? 3 : 2;
    count_guess(static_cast<uint64_t>(names * name_bytes) + value.size());
  } else if (const std::optional<storage::Record> old = get(key)) {
    const storage::Record record{header, value};
    counts_.extends |= length_of(record) > length_of(*old) || is_extended(old->value, value);
    counts_.removes |= !holds_string(*old) && length_of(record) < length_of(*old);
    int64_t growth = growth_of_value(*old, record);
    const bool renews = header.type == storage::ValueType::kString && header.deadline != 0 &&
                        old->header.deadline != 0 && value.size() <= old->value.size();
    if (renews && growth > 0 && counts_.renewed + growth <= kRenewedBytesMax) {
      counts_.renewed += std::exchange(growth, 0);
    }
    count_row(key, value.size(), growth);
    count_deadline(key, old->header.deadline, header.deadline);
  } else {
    counts_.extends = true;
    count_row(key, value.size(), row_bytes(key, value.size()));
    count(name_bytes, static_cast<uint64_t>(name_bytes));  // in the index of creation
    count_deadline(key, 0, header.deadline);
  }
  if (!cut_) inner_->put(key, header, value);
}

// The row is written anew with its whole value.
size_t Meter::put_header(std::string_view key, const storage::KeyHeader& header) {
  if (cut_) return 0;
  if (!exact_) {
    const size_t value_bytes = inner_->put_header(key, header);
    count_guess(static_cast<uint64_t>(row_bytes(key, value_bytes) + row_bytes(key)));
    return value_bytes;
  }
  const UnixMillis before = inner_->header(key).value_or(header).deadline;
  const size_t value_bytes = inner_->put_header(key, header);
  count_row(key, value_bytes, 0);
  count_deadline(key, before, header.deadline);
  return value_bytes;
}

bool Meter::erase(std::string_view key) {
  counts_.removes = true;
  const int64_t names = 2 * row_bytes(key);
  if (!exact_) {
    count(0, static_cast<uint64_t>(names));
  } else if (const std::optional<storage::Record> old = get(key)) {
    const size_t value_bytes = old->value.size() <= kUncompressedBytesMax ? old->value.size() : 0;
    recent(key).fresh_bytes = 0;
    count(-names - static_cast<int64_t>(value_bytes), static_cast<uint64_t>(names));
    count_deadline(key, old->header.deadline, 0);
  }
  return !cut_ && inner_->erase(key);
}

void Meter::erase_all() {
  if (cut_) return;
  counts_.removes = erased_all_ = true;
  inner_->erase_all();
}

void Meter::count_element(std::string_view key, std::string_view value) {
  const int64_t bytes = row_bytes(key, value.size());
  if (!exact_) return count_guess(static_cast<uint64_t>(bytes));
  const std::optional<std::string_view> old = element(key);
  if (!removes_abandoned(key)) {
    counts_.extends |= old && is_extended(*old, value);
    return count_row(key, value.size(), old ? difference(value.size(), old->size()) : bytes);
  }
  // It goes again, and takes at least one other row with it.
  counts_.removes = true;
  count(old ? 0 : -row_bytes({}), static_cast<uint64_t>(bytes));
}

void Meter::put_element(std::string_view key, std::string_view value) {
  count_element(key, value);
  if (!cut_) inner_->put_element(key, value);
}

void Meter::put_elements(std::span<const storage::ElementRow> ascending) {
  for (const storage::ElementRow& row : ascending) count_element(row.key, row.value);
  if (!cut_) inner_->put_elements(ascending);
}

void Meter::erase_element(std::string_view key) {
  counts_.removes = true;
  const std::optional<std::string_view> old = exact_ ? element(key) : std::nullopt;
  if (old) recent(key).fresh_bytes = 0;
  count(old ? -row_bytes(key, old->size()) : 0, static_cast<uint64_t>(row_bytes(key)));
  if (!cut_) inner_->erase_element(key);
}

// A range has one erasure, however many rows it has.
void Meter::erase_elements(std::string_view first, std::string_view last) {
  counts_.removes = true;
  int64_t freed = 0;
  if (exact_ && room_of_write_) {
    for_each_element(first, [&](std::string_view key, std::string_view value) {
      if (key > last) return false;
      freed += row_bytes(key, value.size());
      recent(key).fresh_bytes = 0;
      return key < last;
    });
  }
  count(-freed, static_cast<uint64_t>(row_bytes(first, last.size())));
  if (!cut_) inner_->erase_elements(first, last);
}

}  // namespace kvorum::command
