// Writer: makes one revision of the MVCC database. The revision rises with the first change, and
// reads through the writer see its changes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "state/mvcc/reader.h"

namespace kvorum::command::mvcc {

class Writer : public Reader {
 public:
  // kExpiry: no client has asked for the changes.
  enum class Cause : uint8_t { kClient, kExpiry };

  explicit Writer(Keyspace& keys, Cause cause = Cause::kClient) : Reader(keys), cause_(cause) {}

  // `old` is the result of find(). The lease must exist. `value` must not point into a row.
  void put(std::string_view key, const std::optional<Record>& old, std::string_view value,
           int64_t lease);
  // Returns how many keys there were.
  uint64_t remove(etcd::KeyRange range);
  void remove_leased_keys(int64_t lease);
  // Call this after the last change.
  void finish();

 private:
  EventId next_id();
  void append(Table table, std::string_view key, const Record& record, std::string_view value);
  uint64_t remove_each(FunctionRef<void(FunctionRef<bool(std::string_view key)> add)> walk);

  const Cause cause_;
  uint32_t changes_ = 0;
  bool has_put_ = false;
  std::string row_;
};

// Stores the change, and makes it the last one of its key in `table`.
void store_change(Body& body, State& state, std::string& buffer, Table table, std::string_view key,
                  const Record& record, std::string_view value);
void erase_change(Body& body, State& state, EventId id, size_t key_bytes, uint64_t value_bytes);

// The key of a row of kLeases, or of kLeasedKeys.
inline Joined lease_key(int64_t lease, std::string_view key = {}) {
  return Joined(NumberBytes::u64_be(static_cast<uint64_t>(lease)), key);
}
inline int64_t lease_in(std::string_view key) {
  return static_cast<int64_t>(get_u64_be(key.data()));
}

}  // namespace kvorum::command::mvcc
