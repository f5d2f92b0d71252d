// Writer: collects requests into transactions for the target. Main thread only.
// Each request remembers the position after it, so a transaction can be split anywhere.
// Databases have the numbers of the source, except in the arguments of a request.
// The first failure is kept, and everything after it is ignored.
#pragma once

#include <future>
#include <span>

#include "cli/import/redis/libraries.h"
#include "cli/import/redis/position.h"
#include "cli/import/report.h"
#include "cli/import/target.h"

namespace kvorum::import::redis {

class Writer {
 public:
  Writer(Target& target, Position position) : target_(target), position_(std::move(position)) {}

  // Advance it before adding the request that leads there.
  Position& position() { return position_; }
  // Writes when enough has been collected. `db` must be mapped. Own keys are left out.
  // `extra_bytes` accounts for compressed values.
  void add(uint64_t db, Request request, size_t extra_bytes = 0);
  // For a FUNCTION command. With a map, it changes only libraries(), which the caller may add.
  void add_function(Request command);
  const Libraries& libraries() const { return libraries_; }
  const DatabaseMap& map() const { return target_.map(); }
  bool is_state_key(uint64_t db, std::string_view key) const;
  // Until flush(), add() does not wait for its transaction, but only for the one before. Meanwhile
  // nobody else may use the target.
  void write_behind() { writes_behind_ = true; }
  // Writes the rest, and the current position.
  Status flush();
  const Status& status() const { return status_; }
  // Whether a refusal may have gone unnoticed.
  bool has_lost_replies() const { return has_lost_replies_; }

  // Reports something that was not written. It is a warning and asks for a repair, until
  // make_refusals_final() is called.
  void refuse(const std::string& name, const std::string& reason);
  void make_refusals_final(Report& report) { report_ = &report; }

 private:
  struct Change {
    uint64_t db;
    Request request;
    Position after;
  };
  struct Outcome {
    Status status;
    bool reply_lost = false;
    std::vector<std::pair<std::string, std::string>> refusals;  // name and reason
  };
  void write_collected();
  static Status write(Target& target, std::span<Change> changes, Outcome& outcome);
  void await_outcome();

  Target& target_;
  Position position_;
  std::vector<Change> changes_;
  Libraries libraries_;
  size_t bytes_ = 0;
  Status status_;
  bool has_lost_replies_ = false;
  Report* report_ = nullptr;
  std::string last_refused_;
  bool writes_behind_ = false;
  std::future<Outcome> outcome_;
};

}  // namespace kvorum::import::redis
