// KnownRows: what the writer knows about parts of an ordered table: copies of some small rows, and
// gaps in which there are no rows. The engine keeps removed rows in their page, and a search passes
// them one by one. So finding the front of a queue there gets slower with every pop. The owner must
// report every change of the table.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::storage {

class KnownRows {
 public:
  struct Nearest {
    enum class Kind : uint8_t {
      kRow,      // it has this key and value
      kNone,     // there is no row in this direction
      kUnknown,  // search the table, with `key` as the bound
      kRemoved,  // the same, and the row that used to be the nearest one was removed
    };
    Kind kind = Kind::kNone;
    std::string key = {};
    std::string value = {};
  };
  // The first row at or after `start`.
  Nearest first(std::string_view start) const;
  // The last row before `end`.
  Nearest last(std::string_view end) const;
  // The value of a row if the table has an older one; otherwise null.
  const std::string* unsaved(std::string_view key) const;

  // These report what was read from the table, after save().
  void note_row(std::string_view key, std::string_view value);
  void note_absent(std::string_view key);
  // There are no rows between the two keys. Without `high`, there are none after `low`.
  void note_gap(std::string_view low, std::optional<std::string_view> high);

  // These report changes. If put() returns true, the row exists in the table, and save() delivers
  // its new value. Otherwise the caller writes it.
  [[nodiscard]] bool put(std::string_view key, std::string_view value);
  void erase(std::string_view key);

  using Write = std::function<void(std::string_view key, std::string_view value)>;
  void save(const Write& write);
  // Forgets everything, including unsaved values.
  void clear();
  // About how much memory this takes.
  size_t bytes() const { return bytes_; }

 private:
  enum class State : uint8_t { kUnknown, kAbsent, kCopied, kUnsaved };
  struct Point {
    State state = State::kUnknown;  // of the row with this key
    bool gap_follows = false;       // up to the next point, or to the end of the table
    std::string value = {};
  };
  using Points = std::map<std::string, Point, std::less<>>;

  bool follows_gap(Points::const_iterator point) const;
  Points::iterator point_at(std::string_view key);
  static void copy(Point& point, std::string_view value);
  void join_gaps_at(Points::iterator point);
  Points::iterator remove(Points::iterator point);

  Points points_;
  std::vector<Points::iterator> unsaved_;  // exactly the points in this state
  size_t bytes_ = 0;
};

}  // namespace kvorum::storage
