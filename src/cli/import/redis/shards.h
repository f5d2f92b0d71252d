// Shards: the masters of a Redis Cluster, read as one server. Main thread only.
// A repair deletes what the source lacks, so every call fails unless the slots stay where they
// were.
#pragma once

#include <vector>

#include "cli/import/redis/server.h"

namespace kvorum::import::redis {

class Shards {
 public:
  // `member` is any node of the cluster, at `host`.
  Status open(Server& member, const std::string& host, const SourceOptions& options);

  // As in Server. Requests without a key go to one master.
  Result<Replies> read(const Requests& requests);
  Result<std::string> pin_process();
  Status scan(uint64_t db, const Target::VisitKeys& visit);
  Result<KeyCounts> key_counts();

 private:
  Result<std::vector<std::string>> owners_of_slots(Server& member) const;
  Status check_settled();
  size_t master_of(const Request& request) const;

  std::string host_;
  std::vector<std::string> owners_;  // the address for each slot
  std::vector<std::string> addresses_;
  std::vector<Server> masters_;  // in the same order
};

}  // namespace kvorum::import::redis
