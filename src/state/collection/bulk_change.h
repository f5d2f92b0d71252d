// BulkChange: counts the members that a write changes although its arguments do not name them, such
// as the result of SUNIONSTORE. Every node executes the write while all others wait, so an operator
// may limit them with storage.max_bulk_rows. The limit is the same on every node.
// (Keyspace::spend is only for reads: nodes skip them when nobody waits for the reply.)
#pragma once

#include <cstdint>
#include <string_view>

#include "resp/reply_writer.h"
#include "state/keyspace.h"

namespace kvorum::command {

// Finding an element takes as long as passing so many while going through a collection.
inline constexpr uint64_t kReadsPerLookup = 4;

class BulkChange {
 public:
  // `rows_each`: about how many rows change for each member. `event_bytes`: the size of its event
  // besides the member.
  explicit BulkChange(const Keyspace& keys, uint64_t rows_each = 1, size_t event_bytes = 0);

  // Without a limit there is no need to count.
  bool limited() const { return rows_max_ < kNoLimit; }
  // Call this before reading as many elements. Like the next ones, it returns false once it is too
  // much.
  bool read(uint64_t elements);
  bool count(std::string_view member) { return count(member.size()); }
  bool count(size_t bytes);
  // False: it was too much, and the error reply was written.
  [[nodiscard]] bool allowed(resp::ReplyWriter& reply) const;

 private:
  bool within_limits() const;

  const uint64_t rows_max_;
  const uint64_t bytes_max_;
  const uint64_t elements_read_max_;
  const uint64_t rows_each_;
  const size_t event_bytes_;
  uint64_t bytes_ = 0;
  uint64_t rows_ = 0;
  uint64_t elements_read_ = 0;
};

}  // namespace kvorum::command
