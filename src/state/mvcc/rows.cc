#include "state/mvcc/rows.h"

#include <algorithm>

#include "base/bytes.h"
#include "state/collection/stored.h"
#include "storage/store/new_history.h"

namespace kvorum::command::mvcc {

std::string row_of(Table table, std::string_view key) {
  return std::string(Joined(body_id_bytes(kBody), NumberBytes::u8(table), key).view());
}

State State::read(storage::View& view) {
  State state;
  const auto row = view.element(Joined(body_id_bytes(kBody), NumberBytes::u8(kState)));
  if (!row) return state;
  ByteReader reader(*row);
  state.revision = static_cast<int64_t>(reader.varint());
  state.floor = static_cast<int64_t>(reader.varint()) - 1;
  state.removable = static_cast<int64_t>(reader.varint());
  state.walked_to = {reader.varint(), static_cast<uint32_t>(reader.varint())};
  state.removed_to = {reader.varint(), static_cast<uint32_t>(reader.varint())};
  state.keys = reader.varint();
  state.bytes = reader.varint();
  state.marked_at = reader.varint();
  state.grants = reader.varint();
  state.import = static_cast<ImportPhase>(reader.varint());
  state.imported = static_cast<int64_t>(reader.varint());
  state.imported_changes = reader.varint();
  return state;
}

std::string State::encode() const {
  std::string out;
  for (const uint64_t number :
       {static_cast<uint64_t>(revision), static_cast<uint64_t>(floor + 1),
        static_cast<uint64_t>(removable), walked_to.revision, uint64_t{walked_to.change},
        removed_to.revision, uint64_t{removed_to.change}, keys, bytes, marked_at, grants,
        static_cast<uint64_t>(import), static_cast<uint64_t>(imported), imported_changes}) {
    ByteWriter(out).varint(number);
  }
  return out;
}

void State::allow_removal(int64_t up_to) {
  if (up_to <= removable) return;
  walked_to = std::min(walked_to, {static_cast<uint64_t>(removable), 0});
  removable = up_to;
}

void State::drop_history() {
  floor = removable = revision;
  walked_to = removed_to = {static_cast<uint64_t>(revision) + 1, 0};
}

// Some clients keep only 14 digits of a revision, so this clock counts tenths of milliseconds. A
// revision ahead of the clock could be used again by a later restore of an older backup, so the
// fixed jump is only for one that is ahead already.
void State::jump(UnixMillis now, bool is_newest) {
  constexpr int64_t kJump = 1'000'000'000;
  constexpr int64_t kRevisionsPerMs = 10;
  constexpr UnixMillis kPlausibleTimeMax = storage::kFirstRevisionMax / 1000;
  const int64_t by_clock =
      now <= kPlausibleTimeMax ? static_cast<int64_t>(now) * kRevisionsPerMs : 0;
  const bool is_from_clock = is_newest && revision - by_clock < kJump;
  revision = by_clock > revision ? by_clock : revision + (is_from_clock ? 1 : kJump);
  if (is_importing()) return drop_history();
  floor = revision;
  allow_removal(revision);
}

// The first change of a list is only reached step by step, so that short lists have one level.
Record Record::successor() const {
  Record next{.id = {}, .replaced_bytes = value_bytes, .depth = depth + 1, .earlier = earlier};
  size_t level = 0;
  next.earlier[level++] = id;
  for (uint64_t rest = depth; rest != 0 && rest % kFanOut == 0 && level < kLevelsMax;
       rest /= kFanOut) {
    next.earlier[level++] = id;
  }
  next.levels = std::max(levels, level);
  return next;
}

void Record::append_to(std::string& out) const {
  ByteWriter writer(out);
  for (const uint64_t number :
       {id.revision, uint64_t{id.change}, static_cast<uint64_t>(create_revision),
        static_cast<uint64_t>(version), static_cast<uint64_t>(lease), value_bytes, replaced_bytes,
        depth, uint64_t{levels}}) {
    writer.varint(number);
  }
  for (size_t level = 0; level < levels; ++level) {
    writer.varint(id.revision - earlier[level].revision);
    writer.varint(earlier[level].change);
  }
}

Record Record::read(ByteReader& reader) {
  Record record;
  record.id = {reader.varint(), static_cast<uint32_t>(reader.varint())};
  record.create_revision = static_cast<int64_t>(reader.varint());
  record.version = static_cast<int64_t>(reader.varint());
  record.lease = static_cast<int64_t>(reader.varint());
  record.value_bytes = reader.varint();
  record.replaced_bytes = reader.varint();
  record.depth = reader.varint();
  record.levels = std::min<size_t>(reader.varint(), kLevelsMax);
  for (size_t level = 0; level < record.levels; ++level) {
    record.earlier[level] = {record.id.revision - reader.varint(),
                             static_cast<uint32_t>(reader.varint())};
  }
  return record;
}

Record Record::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  return read(reader);
}

Change Change::decode(std::string_view bytes) {
  ByteReader reader(bytes);
  return {Record::read(reader), reader.string(), reader.rest()};
}

}  // namespace kvorum::command::mvcc
