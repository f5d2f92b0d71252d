// Server: the Redis server that is imported, as a normal client sees it. Main thread only.
#pragma once

#include <map>
#include <memory>
#include <optional>

#include "cli/import/source.h"

namespace kvorum::import::redis {

inline constexpr std::string_view kSourceRestarted =
    "the source has restarted; add --replace to copy it again, "
    "or --source-lost to keep what kvorum has";

inline constexpr std::string_view kSourceReplaced =
    "the source has restarted, or has loaded the data of a new master; add --replace to copy it "
    "again, or --source-lost to keep what kvorum has";

// From INFO replication.
struct ReplicationState {
  bool continues(const std::string& earlier) const { return id == earlier || former_id == earlier; }

  std::optional<net::Address> master;  // only of a replica
  bool detached = false;               // its link is down, or it is still copying
  std::string id;
  bool has_offset = false;
  uint64_t offset = 0;      // applied
  uint64_t received = 0;    // 0 if the server does not tell
  std::string former_id;    // before the last fail-over
  uint64_t former_end = 0;  // the first offset that it lacks of that id

  std::vector<std::string> replicas;  // each begins with "ip=...,port=...,"
};

using KeyCounts = std::map<uint64_t, uint64_t>;  // of the databases that have keys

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
  ReadPipeline reader() { return std::bind_front(&Server::read, this); }
  // Returns the run id of the server's process. From now on, read() fails if another one answers.
  Result<std::string> pin_process();
  // May visit a key more than once.
  Status scan(uint64_t db, const Target::VisitKeys& visit);
  Result<KeyCounts> key_counts();
  // A cluster counts as a master, because only its masters are read.
  Result<ReplicationState> replication();
  // Asks another server, once. The operator has not named it, so it gets the credentials only if
  // TLS verifies it. A refusal gives a state without an offset. `patience` is for each reply.
  Result<ReplicationState> replication_of(const net::Address& address, cli::Millis patience) const;
  // Before version 7, Redis has no functions and does not tell absolute deadlines.
  bool is_old() const { return old_; }

 private:
  std::optional<client::LoginFailure> try_login(client::Transport& transport,
                                                const client::Login& login) const;
  Result<std::string> info(const std::string& section);

  SourceOptions options_;
  net::Address address_;
  cli::Millis connect_timeout_{2000};  // short for a server that may be behind a firewall
  std::optional<client::Transport> transport_;
  std::string pinned_run_id_;  // empty: any process may answer
  bool old_ = false;
  bool in_cluster_ = false;
  std::shared_ptr<Shards> shards_;
};

}  // namespace kvorum::import::redis
