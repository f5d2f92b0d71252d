// Hash: the value of a hash key. Its elements are fields, each with a value and optionally a
// deadline of its own. A field whose deadline has passed does not exist for reads. Writes remove
// such a field first, with an `hexpired` event, and due work removes the others.
//
//   element value = deadline:varint bytes          0: none
//   body          = 'd' deadline:u64be field ->    besides the elements; fields with a deadline
//   due           = the earliest deadline of a field
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/function_ref.h"
#include "rdb/value.h"
#include "state/collection/edit.h"
#include "state/collection/elements.h"

namespace kvorum::command {

struct HashField {
  std::string_view value;
  UnixMillis deadline = 0;
};

class Hash {
 public:
  // For reads. See Elements about `stored`.
  Hash(Keyspace& keys, std::string_view stored) : keys_(keys), elements_(keys, stored) {}

  // Includes due fields, as in Redis.
  uint64_t count() const { return elements_.count(); }
  uint64_t scan_size(uint64_t cursor, uint64_t count) const {
    return elements_.scan_size(cursor, count);
  }
  bool is_large() const { return elements_.is_large(); }
  void expect(std::span<const std::string_view> fields, size_t step = 1) {
    elements_.expect(fields, step);
  }
  // Valid until the next call on this object or the keyspace.
  std::optional<HashField> find(std::string_view field);

  using Visit = FunctionRef<bool(std::string_view field, const HashField& value)>;
  // Every field that is not due, until `visit` returns false.
  void for_each(const Visit& visit);
  // The same in any order, which spares reading and sorting all of a compact hash.
  void for_each_unordered(const Visit& visit);
  uint64_t scan(uint64_t cursor, uint64_t count, const Visit& visit);
  // The number of fields that for_each() visits.
  uint64_t live_count();

  using Field = std::pair<std::string, std::string>;
  // A field and its value; nullopt if all are due, or if the view is lost.
  std::optional<Field> random();
  // Visits distinct fields with their values, until `visit` returns false.
  void sample(uint64_t count, const Elements::Visit& visit);

 protected:
  bool has_due() const { return elements_.due() != 0 && elements_.due() <= keys_.now(); }
  bool due(const HashField& field) const {
    return field.deadline != 0 && field.deadline <= keys_.now();
  }
  std::vector<Field> live_fields();

  Keyspace& keys_;
  Elements elements_;
};

// For writes. Tells of each change. Call finish() at the end.
class HashEdit : public Hash {
 public:
  HashEdit(Keyspace& keys, std::string_view key, const std::optional<storage::Record>& record);

  // Removes the field if it is due.
  std::optional<HashField> open(std::string_view field);
  // Returns whether the field is new. `deadline` replaces that of the field.
  bool set(std::string_view field, std::string_view value, UnixMillis deadline = 0,
           const EventKind& event = events::kHSet);
  // The field must exist.
  void set_deadline(std::string_view field, UnixMillis deadline, const EventKind& event);
  // Returns whether the field existed.
  bool remove(std::string_view field, const EventKind& event = events::kHDel);
  // Removes at most `fields_max` due fields. Returns how many.
  uint64_t remove_due(uint64_t fields_max);

  void finish();
  // Instead of all other changes: no field expires before `until`. Tells of nothing, and returns
  // what the key's row must hold.
  std::string extend_deadlines(UnixMillis until);

 private:
  // `old` is what open() has just returned.
  void store(std::string_view field, const HashField& stored, const std::optional<HashField>& old);
  void index(std::string_view field, UnixMillis deadline, bool present);
  void tell(const EventKind& event, std::string_view field, std::string_view detail);
  void index_all();
  void erase(std::string_view field, UnixMillis deadline);
  UnixMillis earliest();
  // `handle` must remove the field or give it a later deadline. Returns how many it has got.
  uint64_t handle_due_by(UnixMillis time, uint64_t fields_max,
                         const FunctionRef<void(const std::string& field)>& handle);
  void reschedule();
  void note_previous(const std::optional<HashField>& old);

  const std::string_view key_;
  CollectionEdit edit_;
  std::vector<std::string> notices_;  // a value of events::kHashFields for each kind of event
  bool deadlines_changed_ = false;
};

// Adds fields with new names to a hash that is being created. If it gets further fields, these must
// already make it large. Tells of no changes.
void fill_hash(Elements& elements, std::span<const rdb::Field> fields);

}  // namespace kvorum::command
