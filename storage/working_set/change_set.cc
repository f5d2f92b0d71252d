#include "storage/working_set/change_set.h"

#include <utility>

#include "storage/working_set/changed_rows.h"
#include "storage/working_set/row_change.h"

namespace kvorum::storage {

ChangeSet::ChangeSet(Versions& versions, AppliedState from, SinceCut since, bool is_written_back)
    : slot_(versions),
      version_(slot_.hold()),
      from_(std::move(from)),
      since_(std::move(since)),
      is_written_back_(is_written_back) {}

// The erasures come first, since a row that exists now is newer than any erasure of its key.
std::optional<uint64_t> ChangeSet::encode(uint64_t bytes_max, const Write& write) const {
  constexpr size_t kPortionBytes = 128 << 10;
  if (!since_.erasures || since_.bytes_min > bytes_max) return std::nullopt;
  if (!since_.erasures->empty() && !write(*since_.erasures)) return std::nullopt;
  uint64_t bytes = since_.erasures->size();
  uint64_t rows = 0;
  for (ByteReader erasures(*since_.erasures); read_change(erasures);) ++rows;
  std::string portion;
  for (size_t table = 0; table < kTableCount; ++table) {
    ChangedRows changed(version_.tables[table].rows, since_.version, ChangedRows::Among::kRecent);
    for (; changed.row() != nullptr; changed.advance(), ++rows) {
      const Row& row = *changed.row();
      bytes += row.key().size() + row.value().size();
      if (bytes > bytes_max) return std::nullopt;
      const auto kind = row.is(Piece::kNew) ? RowChange::Kind::kPutNew : RowChange::Kind::kPut;
      append_change(portion, {kind, static_cast<Table>(table), row.key(), row.value()});
      if (portion.size() < kPortionBytes) continue;
      if (!write(portion)) return std::nullopt;
      portion.clear();
    }
  }
  return portion.empty() || write(portion) ? std::optional(rows) : std::nullopt;
}

}  // namespace kvorum::storage
