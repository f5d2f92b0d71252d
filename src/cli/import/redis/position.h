// Position: how far an import from Redis has come. Target stores its text with each write.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"

namespace kvorum::import::redis {

enum class Phase : char {
  kCopying = 'c',    // the copy is incomplete
  kFollowing = 'f',  // kvorum has the source's data as of `offset`, with postponed deadlines
  kFinishing = 'e',  // real deadlines are being restored, so following cannot continue
  kScanning = 's',   // copied with --scan
};

// Whose data the source had. Both texts are "?" while unknown.
struct Lineage {
  bool operator==(const Lineage&) const = default;

  std::string master = "?";  // the address of its last master
  std::string id = "?";      // its replication id when it was last read
  bool of_replica = false;   // it was a replica then
};

struct Position {
  // An empty text is the start of an import.
  static Result<Position> parse(const std::string& text);
  std::string text() const;

  Phase phase = Phase::kCopying;
  std::string replication_id = "?";  // when finishing or scanning: the run id of the source
  uint64_t offset = 0;
  uint64_t db = 0;             // selected at this offset
  bool fields_expire = false;  // the deadline of a hash field was postponed
  bool needs_repair = false;   // a change could not be applied exactly
  Lineage lineage{};
};

}  // namespace kvorum::import::redis
