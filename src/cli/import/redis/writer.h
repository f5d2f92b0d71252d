// Writer: collects requests into transactions for the target. Main thread only.
// Each request remembers the position after it, so a transaction can be split anywhere.
// The first failure is kept, and everything after it is ignored.
#pragma once

#include <span>

#include "cli/import/redis/position.h"
#include "cli/import/report.h"
#include "cli/import/target.h"

namespace kvorum::import::redis {

class Writer {
 public:
  Writer(Target& target, Position position) : target_(target), position_(std::move(position)) {}

  // Advance it before adding the request that leads there.
  Position& position() { return position_; }
  // Writes when enough has been collected. `extra_bytes` accounts for compressed values.
  void add(uint64_t db, Request request, size_t extra_bytes = 0);
  // Writes the rest, and the current position.
  Status flush();
  const Status& status() const { return status_; }
  // Whether a refusal may have gone unnoticed.
  bool has_lost_replies() const { return has_lost_replies_; }
  // Fails if the target has no such database.
  Status check_database(uint64_t db);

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
  void write_collected();
  Status write(std::span<const Change> changes);

  Target& target_;
  Position position_;
  std::vector<Change> changes_;
  size_t bytes_ = 0;
  Status status_;
  bool has_lost_replies_ = false;
  Report* report_ = nullptr;
  std::string last_refused_;
};

}  // namespace kvorum::import::redis
