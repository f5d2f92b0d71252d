// Backing: the tables beneath the working set, which hold what was written back. store_format.h has
// their rows; the keys of kKeys are not escaped here. Each object is used by one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "storage/store/store.h"

namespace kvorum::storage {

enum class Table : uint8_t { kKeys, kCreated, kDeadlines, kElements, kHistory };
inline constexpr size_t kTableCount = 5;

enum class Direction : uint8_t { kForward, kBackward };

// Whether a walk that has come to this key can find no more keys with `prefix`.
inline bool is_past(std::string_view prefix, Direction direction, std::string_view key) {
  return !key.starts_with(prefix) || (direction == Direction::kBackward && key == prefix);
}

class BackingCursor {
 public:
  virtual ~BackingCursor() = default;
  // False: it has passed the last row.
  virtual bool valid() const = 0;
  // Both are valid until the cursor moves.
  virtual std::string_view key() const = 0;
  virtual std::string_view value() const = 0;
  virtual void advance() = 0;
};

// Reads between begin() and end() see one state, unless renewed() says otherwise.
class BackingReader {
 public:
  virtual ~BackingReader() = default;
  virtual void begin() = 0;
  // All cursors must be gone.
  virtual void end() = 0;
  // Whether the view was replaced by a newer one since begin().
  virtual bool renewed() const = 0;
  // Whether somebody waits for end().
  virtual bool in_the_way() const = 0;

  // The value is valid until the next call.
  virtual std::optional<std::string_view> find(Table table, std::string_view key) = 0;
  // Forward: the rows from `bound` on. Backward: those before it, or all if it is empty.
  virtual std::unique_ptr<BackingCursor> walk(Table table, Direction direction,
                                              std::string_view bound) = 0;
  // A key of kKeys, roughly uniformly. It may find none although there are some.
  virtual std::optional<std::string> random_key() = 0;
};

struct BackingChange {
  std::string_view key;
  std::optional<std::string_view> value;  // none: remove the row, if there is one
};

// The steps of a write-back. Readers see each step when it is done.
class BackingWriter {
 public:
  virtual ~BackingWriter() = default;
  // The tables will be in this state.
  virtual void begin(const AppliedState& /*state*/) {}
  // Empties all tables but the history.
  virtual void erase_all() = 0;
  // A few rows, in ascending order.
  virtual void write(Table table, std::span<const BackingChange> changes) = 0;
  // The same for erasures of rows that follow each other.
  virtual void erase_neighbours(Table table, std::span<const BackingChange> erasures) {
    write(table, erasures);
  }
  // The tables are now in this state.
  virtual void finish(const AppliedState& state) = 0;
};

}  // namespace kvorum::storage
