// Comparison: one pass over all keys and libraries of both sides. Main thread only.
// It either reports the differences, or removes them by copying from the source. It leaves out own
// keys, and with a map the libraries. Databases have the numbers of the source.
#pragma once

#include "cli/import/redis/server.h"
#include "cli/import/redis/upstream.h"
#include "cli/import/redis/writer.h"

namespace kvorum::import::redis {

class Comparison {
 public:
  Comparison(Server& server, Upstream& upstream, Target& target, Progress& progress)
      : server_(server), upstream_(upstream), target_(target), progress_(progress) {}

  Status verify(Report& report);
  // Returns the number of keys that differed.
  Result<uint64_t> repair(Writer& writer);

 private:
  using Keys = std::vector<std::string>;

  Status compare_all();
  Status compare_database(uint64_t db, bool in_source);
  Status compare_libraries();
  Status look_up_own(uint64_t db, const Keys& keys, bool source_has_database);
  Status compare(uint64_t db, const Keys& keys, bool source_has_database);
  Status compare_if_only_in_target(uint64_t db, const Keys& keys);

  Server& server_;
  Upstream& upstream_;
  Target& target_;
  Progress& progress_;
  // Exactly one of these two is set.
  Report* report_ = nullptr;
  Writer* writer_ = nullptr;
  uint64_t compared_ = 0;
  uint64_t different_ = 0;
};

}  // namespace kvorum::import::redis
