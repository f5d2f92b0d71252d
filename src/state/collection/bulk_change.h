// BulkChange: members that a write changes although its arguments do not name them: the result of
// SUNIONSTORE, or what SPOP removes. Every node executes the write while all others wait, and the
// engine keeps its changes in the cache. So there are limits, which are the same on every node.
// (Keyspace::spend is only for reads: nodes skip them when nobody waits for the reply.)
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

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

  // Call this before reading as many elements. Like the next ones, it returns false once it is too
  // much.
  bool read(uint64_t elements);
  bool add(std::string_view member);
  // Like add(), but does not keep the member.
  bool count(std::string_view member) { return count(member.size()); }
  bool count(size_t bytes);
  // False: it was too much, and the error reply was written.
  [[nodiscard]] bool allowed(resp::ReplyWriter& reply) const;

  const std::vector<std::string>& members() const { return members_; }

 private:
  bool within_limits() const;

  const uint64_t bytes_max_;
  const uint64_t rows_max_;
  const uint64_t elements_read_max_;
  const uint64_t rows_each_;
  const size_t event_bytes_;
  uint64_t bytes_ = 0;
  uint64_t rows_ = 0;
  uint64_t elements_read_ = 0;
  std::vector<std::string> members_;
};

}  // namespace kvorum::command
