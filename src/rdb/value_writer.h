// ValueWriter: appends a value part by part, so that the whole of it need not be in memory. The
// caller writes the type first, and then the parts in the order of the type's grammar. Payloads and
// files both use it. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "rdb/types.h"
#include "rdb/value.h"

namespace kvorum::rdb {

// What follows the entries of a stream.
struct StreamTotals {
  uint64_t entries = 0;
  StreamId last_id;
  StreamId first_id;
  StreamId max_deleted_id;
  uint64_t entries_added = 0;
  uint64_t groups = 0;
};

class ValueWriter {
 public:
  explicit ValueWriter(std::string& out, Dialect dialect = Dialect::kRedis)
      : out_(out), dialect_(dialect) {}
  Dialect dialect() const { return dialect_; }

  // Of the parts that follow.
  void count(uint64_t count);
  // Of kList and kSet, or all of kString.
  void element(std::string_view element);
  // Of kString, after the count of its bytes.
  void piece(std::string_view bytes) { out_.append(bytes); }
  // Of kSortedSet.
  void scored(std::string_view member, double score);

  // `earliest` is 0 for kHash. Otherwise, no deadline may be before it.
  void begin_fields(uint64_t count, uint64_t earliest);
  void field(std::string_view name, std::string_view value, uint64_t deadline);

  // Of kStream2, after its entries:
  //   totals (group count pending* count (consumer count pending_id*)*)*
  void totals(const StreamTotals& totals);
  void group(std::string_view name, StreamId last_delivered, std::optional<uint64_t> entries_read);
  void pending(const Pending& entry);
  void consumer(std::string_view name, int64_t seen_ms);
  void pending_id(StreamId id);

 private:
  std::string& out_;
  const Dialect dialect_;
  uint64_t earliest_ = 0;
};

}  // namespace kvorum::rdb
