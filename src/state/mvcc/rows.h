// The rows of the MVCC database, which holds the keys of etcd's API. They are the tables of one
// body that belongs to no key, so no Redis command can reach them. Since feature level 12.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/event_id.h"
#include "base/joined.h"
#include "storage/store/store.h"

namespace kvorum::command::mvcc {

// No revision creates so many bodies.
inline constexpr EventId kBody{1, UINT32_MAX};

//   id = revision:u64be number:u32be      a change, and its position among those of its revision
//
//   kState        (nothing)           -> state
//   kKeys         key                 -> record            the last change of a key that exists
//   kDeleted      key                 -> record            that of a deleted key, until compaction
//   kChanges      id                  -> record key:string value
//   kValues       id                  -> value             instead, if it is long
//   kGroups, kUpperGroups                                  the Ranks of kKeys
//   kLeases       lease:u64be         -> see leases.h
//   kLeasedKeys   lease:u64be key     -> (nothing)
//   kMarks        time:u64be          -> revision:varint   that was current until then
//   kAnnounced    node:u64be          -> announcement
//   kImport       (nothing)           -> see command/etcd/import_command.cc
enum Table : char {
  kState = 's',
  kKeys = 'k',
  kDeleted = 'd',
  kChanges = 'c',
  kValues = 'v',
  kGroups = 'g',
  kUpperGroups = 'h',
  kLeases = 'l',
  kLeasedKeys = 'a',
  kMarks = 't',
  kAnnounced = 'n',
  kImport = 'i',
};

// A longer value has a row of its own, so that walks through the changes need not read it.
inline constexpr size_t kInlineValueBytesMax = 4096;

// A change makes a mark unless the newest one is younger than this.
inline constexpr UnixMillis kMarkPeriodMs = 1000;

// The key of a row in the store's table of elements.
std::string row_of(Table table, std::string_view key = {});

inline Joined id_key(EventId id) {
  return Joined(NumberBytes::u64_be(id.revision), NumberBytes::u32_be(id.change));
}

// See import.h.
enum class ImportPhase : uint8_t { kNone, kClearing, kFilling, kAbandoning };

//   state = revision floor+1 removable walked_to removed_to keys bytes marked_at grants
//           import imported imported_changes            all varints, two for an id
struct State {
  int64_t revision = 1;
  int64_t floor = -1;  // the revision of the last compaction
  // What the changes up to this revision have replaced is removed, or is being removed.
  int64_t removable = 0;
  EventId walked_to = {1, 0};   // where the removal goes on
  EventId removed_to = {1, 0};  // the furthest that it has come
  uint64_t keys = 0;
  uint64_t bytes = 0;        // about what the changes take
  UnixMillis marked_at = 0;  // the time of the newest mark
  uint64_t grants = 0;
  ImportPhase import = ImportPhase::kNone;
  int64_t imported = 0;  // where the last import ended; the events up to there are unknown
  uint64_t imported_changes = 0;

  static State read(storage::View& view);
  std::string encode() const;
  void allow_removal(int64_t up_to);
  bool has_rows_to_remove() const { return static_cast<int64_t>(walked_to.revision) <= removable; }
  // The oldest revision at which a watch may begin.
  int64_t watch_floor() const { return imported > 0 && imported >= floor ? imported + 1 : floor; }
  bool has_changes() const { return bytes > 0; }
  bool is_importing() const { return import != ImportPhase::kNone; }
  bool is_clearing() const { return is_importing() && import != ImportPhase::kFilling; }
  // Compacts at the current revision, and leaves nothing to remove.
  void drop_history();
  // Goes beyond any revision that a client can have seen, in any cluster, and compacts there. The
  // caller adds the removal_row() of compaction.h. `is_newest`: this cluster never had a later one.
  void jump(UnixMillis now, bool is_newest = false);
};

// A change of a key. The changes of a key form a skip list, so that a read at an old revision takes
// a logarithmic number of steps, and a write needs no index besides the key's row.
//
//   record = revision number create_revision version lease value_bytes replaced_bytes depth
//            levels (revisions_back number)*          all varints
struct Record {
  static constexpr size_t kLevelsMax = 8;
  static constexpr uint64_t kFanOut = 32;

  EventId id;
  int64_t create_revision = 0;
  int64_t version = 0;  // 0: a deletion
  int64_t lease = 0;
  uint64_t value_bytes = 0;
  uint64_t replaced_bytes = 0;  // of the value before it
  uint64_t depth = 0;           // the number of earlier changes in the list
  // The last earlier change whose depth is a multiple of kFanOut^level.
  std::array<EventId, kLevelsMax> earlier = {};
  size_t levels = 0;

  int64_t revision() const { return static_cast<int64_t>(id.revision); }
  bool is_deletion() const { return version == 0; }
  bool is_creation() const { return version == 1; }
  // A record without content that follows this one in the list.
  Record successor() const;

  void append_to(std::string& out) const;
  static Record read(ByteReader& reader);
  static Record decode(std::string_view bytes);
};

// A row of kChanges. It points into that row.
struct Change {
  Record record;
  std::string_view key;
  std::string_view inline_value;

  static Change decode(std::string_view bytes);
};

// What a change counts for in State::bytes.
constexpr uint64_t counted_bytes(size_t key_bytes, uint64_t value_bytes) {
  constexpr uint64_t kOverheadBytes = 40;
  return key_bytes + value_bytes + kOverheadBytes;
}

}  // namespace kvorum::command::mvcc
