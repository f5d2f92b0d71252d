// Reader: the keys of the MVCC database at any revision since its last compaction. It lives for one
// command. If its view is lost, rows may be missing: results are wrong then, but every call ends.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/function_ref.h"
#include "etcd/requests.h"
#include "state/collection/body.h"
#include "state/collection/ranks.h"
#include "state/mvcc/rows.h"

namespace kvorum::command::mvcc {

class Reader {
 public:
  enum class Direction : uint8_t { kAscending, kDescending };
  // `key` is valid until the return. False ends the walk.
  using Visit = FunctionRef<bool(std::string_view key, const Record& record)>;

  explicit Reader(Keyspace& keys) : body_(keys, kBody), state_(State::read(keys.view())) {}

  Body& body() { return body_; }
  const State& state() const { return state_; }
  int64_t revision() const { return state_.revision; }

  // Walks end early after so many rows, or when the keyspace has no steps left. There must be no
  // limit while keys are changed.
  void limit_rows(std::optional<uint64_t> rows) {
    rows_left_ = rows;
    is_exhausted_ = false;
  }
  uint64_t rows_left() const { return rows_left_.value_or(kNoLimit); }
  // Counts rows, and other work of that size, against both limits. False: stop.
  bool visit_rows(uint64_t rows = 1);
  bool is_exhausted() const { return is_exhausted_; }

  // The current record of a key that exists.
  std::optional<Record> find(std::string_view key);
  // The keys that existed at `revision`, with their records of that time.
  void for_each(etcd::KeyRange range, int64_t revision, Direction direction, const Visit& visit);
  uint64_t count(etcd::KeyRange range, int64_t revision);

  // These views are valid until the next call on the keyspace.
  std::optional<Change> change(EventId id);
  std::optional<std::string_view> value(const Record& record);
  // What the key was at `revision`, given a later or equal record of it. Nothing if it was absent.
  std::optional<Record> resolve(Record record, int64_t revision);
  // The changes from `from` on, in order. `visit` may read other rows, which ends the views of its
  // change.
  void for_each_change(EventId from, FunctionRef<bool(const Change&)> visit);

 protected:
  Ranks ranks();

  Body body_;
  State state_;

 private:
  std::optional<Record> find_in(Table table, std::string_view key);
  // Begins behind `after`, if it is given.
  void walk(Table table, etcd::KeyRange range, Direction direction,
            std::optional<std::string_view> after, const Visit& visit);
  void for_each_in_past(etcd::KeyRange range, int64_t revision, Direction direction,
                        const Visit& visit);
  uint64_t count_now(etcd::KeyRange range);

  std::optional<uint64_t> rows_left_;
  bool is_exhausted_ = false;
};

}  // namespace kvorum::command::mvcc
