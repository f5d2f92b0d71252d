// RowChange: one step from a state of the tables to a later one.
//
//   change = kind:u8 table:u8 key:string value:string
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "storage/working_set/backing.h"

namespace kvorum::storage {

struct RowChange {
  enum class Kind : uint8_t {
    kErase,
    kEraseRange,  // `value` is the last key
    kPut,
    kPutNew,  // the table has no row with this key
  };

  Kind kind = Kind::kErase;
  Table table = Table::kKeys;
  std::string_view key;
  std::string_view value = {};
};

inline void append_change(std::string& out, const RowChange& change) {
  ByteWriter writer(out);
  writer.u8(static_cast<uint8_t>(change.kind));
  writer.u8(static_cast<uint8_t>(change.table));
  writer.string(change.key);
  writer.string(change.value);
}

// nullopt: these bytes are none.
inline std::optional<RowChange> read_change(ByteReader& reader) {
  const auto kind = static_cast<RowChange::Kind>(reader.u8());
  const uint8_t table = reader.u8();
  const RowChange change{kind, static_cast<Table>(table), reader.string(), reader.string()};
  const bool valid = reader.ok() && kind <= RowChange::Kind::kPutNew && table < kTableCount;
  return valid ? std::optional(change) : std::nullopt;
}

}  // namespace kvorum::storage
