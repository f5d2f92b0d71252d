// Databases: where the keys of each database are stored, and how many there are. The keys of a
// database form a space. SWAPDB exchanges the spaces of two databases. FLUSHDB gives a database a
// new space, and the keys of the old one are removed in steps. Part of the replicated state.
//
// src/state/README.md explains the names of keys, also those of earlier versions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "state/database.h"
#include "storage/store/store.h"

namespace kvorum::command {

class Databases {
 public:
  struct Counts {
    uint64_t keys = 0;
    uint64_t expiring = 0;
    bool operator==(const Counts&) const = default;
  };

  // Sorted by number. Each view and each entry reads all of them, so they take one allocation.
  template <class Value>
  using ByNumber = std::vector<std::pair<uint32_t, Value>>;

  // Reads them from a store that may have none yet.
  static Databases read(storage::View& view);
  // The element row that holds them.
  static std::string row();
  std::string encode() const;

  // True if there is nothing to encode.
  bool untouched() const {
    return spaces_.empty() && counts_.empty() && !upgraded() && low_history_ == 0;
  }
  // Whether a database has another space than its first one.
  bool moved() const { return !spaces_.empty(); }
  uint32_t space_of(uint32_t database) const;
  // The spaces of those databases that have moved.
  const ByNumber<uint32_t>& moved_spaces() const { return spaces_; }
  // nullopt: the space is being removed.
  std::optional<uint32_t> database_of(uint32_t space) const;
  // `all`: the counts of the whole store.
  Counts counts(uint32_t database, const Counts& all) const;
  // In ascending order: the low databases, and at least those high ones that have keys.
  std::vector<uint32_t> in_use() const;
  // Whether the repair has yet to move strays out of the space of this database.
  bool awaits_repair(uint32_t database) const { return database >= kLowDatabases && recount_; }

  //   stored name = key                        in space 0, unless it begins with the marker
  //               | marker space:u32be key
  std::string stored_name(uint32_t space, std::string_view key) const;
  // The same without an allocation. `key` must not point into `name`.
  void stored_name(uint32_t space, std::string_view key, std::string& name) const;
  // `database` of the result is the space.
  QualifiedKey split(std::string_view stored) const;
  // It begins with kDatabaseMarker.
  const std::string& marker() const { return marker_; }
  bool is_marked(std::string_view stored) const { return stored.starts_with(marker_) && !plain(); }
  // Whether the feature level is too low for databases.
  bool legacy() const { return legacy_; }
  // True if every name is a key of database 0, as in versions without databases.
  bool plain() const { return legacy_ && spaces_.empty(); }
  // Whether the history holds this key of an event as its client sent it, not qualified.
  bool is_plain_event(EventId id, std::string_view key) const;

  // Changes the counts of the space of a marked name. Those of space 0 are what remains of the
  // whole store's.
  void count(std::string_view stored, int64_t keys, int64_t expiring);
  void swap(uint32_t first, uint32_t second);
  // Gives the database a new, empty space. Returns the old one.
  uint32_t replace(uint32_t database);
  // All keys were removed at once.
  void reset();

  // Ends the plain names without changing any. No name may begin with `marker`.
  void end_plain_names(std::string marker);
  void end_plain_history(uint64_t revision) { plain_history_ = revision; }
  void end_low_history(uint64_t revision) { low_history_ = revision; }
  // Whether no version with databases can have written this name.
  bool is_stray(std::string_view stored) const;
  // The counts are taken again, in the order of names. They replace the old ones at the end.
  void begin_recount() { recount_ = {marker_, {}}; }
  // The first name that is not counted yet; null if no recount is in progress.
  const std::string* recount_from() const { return recount_ ? &recount_->from : nullptr; }
  void recount(std::string_view stored, bool expiring);
  // nullopt: all names are counted.
  void continue_recount(std::optional<std::string> from);

  bool operator==(const Databases&) const = default;

 private:
  // Higher than any number of a database.
  static constexpr uint32_t kFirstNewSpace = 1 << 16;
  static_assert(kFirstNewSpace >= kDatabasesMax);

  using CountsBySpace = ByNumber<Counts>;  // except space 0
  struct Recount {
    std::string from;
    CountsBySpace counts;  // of the names before it
    bool operator==(const Recount&) const = default;
  };

  void set_space(uint32_t database, uint32_t space);
  bool upgraded() const { return marker_ != kDatabaseMarker || plain_history_ != 0 || recount_; }

  ByNumber<uint32_t> spaces_;  // by database, where it is not its own number
  CountsBySpace counts_;
  uint32_t next_space_ = kFirstNewSpace;
  bool legacy_ = false;  // follows from the feature level
  bool many_ = false;    // likewise
  std::string marker_{kDatabaseMarker};
  uint64_t plain_history_ = 0;  // the last revision whose events have plain keys
  uint64_t low_history_ = 0;    // the last revision from before there were high databases
  std::optional<Recount> recount_;
};

// A view with the databases that it contains, for many reads that share them. Valid as long as the
// view is.
class DataView {
 public:
  explicit DataView(storage::View& view) : rows_(view), databases_(Databases::read(view)) {}
  DataView(const DataView&) = delete;
  DataView& operator=(const DataView&) = delete;

  storage::View& rows() const { return rows_; }
  const Databases& databases() const { return databases_; }

 private:
  storage::View& rows_;
  const Databases databases_;
};

}  // namespace kvorum::command
