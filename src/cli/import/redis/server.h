// Server: the Redis server that is imported, as a normal client sees it. Main thread only.
#pragma once

#include <memory>
#include <optional>
#include <set>

#include "cli/import/source.h"

namespace kvorum::import::redis {

inline constexpr std::string_view kSourceRestarted =
    "the source has restarted; add --replace to copy it again, "
    "or --source-lost to keep what kvorum has";

class Shards;

class Server {
 public:
  // Connects once, and checks that the server can be imported. A member of a Redis Cluster stands
  // for the whole cluster, which has no replication stream.
  Status open(const SourceOptions& options);
  // The same for this one node.
  Status open_node(const SourceOptions& options);
  bool is_cluster() const { return shards_ != nullptr; }

  // An additional connection that has logged in.
  Result<client::Transport> connect() const;
  Result<Replies> exchange(client::Transport& transport, const Requests& requests) const;

  // Sends a pipeline, and repeats it while the server is unavailable.
  Result<Replies> read(const Requests& requests);
  // Returns the run id of the server's process. From now on, read() fails if another one answers.
  Result<std::string> pin_process();
  // May visit a key more than once.
  Status scan(uint64_t db, const Target::VisitKeys& visit);
  Result<std::set<uint64_t>> used_databases();
  Result<uint64_t> replication_offset();
  // Before version 7, Redis has no functions and does not tell absolute deadlines.
  bool is_old() const { return old_; }

 private:
  Result<std::string> info(const std::string& section);

  SourceOptions options_;
  net::Address address_;
  client::TlsClientContext tls_;
  std::optional<client::Transport> transport_;
  std::string pinned_run_id_;  // empty: any process may answer
  bool old_ = false;
  bool in_cluster_ = false;
  std::shared_ptr<Shards> shards_;
};

}  // namespace kvorum::import::redis
