#include "state/collection/bulk_change.h"

#include <fmt/format.h>

#include <algorithm>

#include "state/work_limits.h"

namespace kvorum::command {
namespace {

// Changing a row takes at least as long as reading so many elements.
constexpr uint64_t kReadsPerRow = 4;

}  // namespace

BulkChange::BulkChange(const Keyspace& keys, uint64_t rows_each, size_t event_bytes)
    : rows_max_(keys.work_limits().bulk_rows_max != 0 ? keys.work_limits().bulk_rows_max
                                                      : keys.size_limits().bulk_rows_if_zero),
      bytes_max_(bytes_of_values(kTransactionValuesMax, keys.value_bytes_max())),
      elements_read_max_(limited() ? kReadsPerRow * rows_max_ : kNoLimit),
      rows_each_(rows_each),
      event_bytes_(event_bytes) {}

bool BulkChange::read(uint64_t elements) {
  if (!limited()) return true;
  elements_read_ += std::min(elements, elements_read_max_ + 1);
  return elements_read_ <= elements_read_max_;
}

bool BulkChange::count(size_t bytes) {
  if (!limited()) return true;
  rows_ += rows_each_;
  bytes_ += bytes + event_bytes_ + kChangeOverhead;
  return within_limits();
}

bool BulkChange::within_limits() const {
  return elements_read_ <= elements_read_max_ && rows_ <= rows_max_ && bytes_ <= bytes_max_;
}

bool BulkChange::allowed(resp::ReplyWriter& reply) const {
  if (within_limits()) return true;
  reply.error(fmt::format(
      "ERR all other writes would wait too long for this one, so nothing was done: it may read {} "
      "elements, and change {} elements or {} bytes. Change less at once, or read the elements "
      "(SUNION, SSCAN, ZRANGE, ...) and write them in portions, or raise storage.max_bulk_rows",
      elements_read_max_, rows_max_ / rows_each_, bytes_max_));
  return false;
}

}  // namespace kvorum::command
