// Replication: acts as a replica of Redis (PSYNC), and applies its RDB file and its stream of
// commands to the target. Main thread only.
// The writer's offset counts exactly the commands that were given to the writer.
#pragma once

#include "cli/import/redis/server.h"
#include "cli/import/redis/source.h"
#include "cli/import/redis/spool.h"
#include "cli/import/redis/upstream.h"
#include "cli/import/redis/writer.h"
#include "rdb/file_reader.h"

namespace kvorum::import::redis {

class Replication {
 public:
  struct Context {
    const SourceOptions& options;
    const RedisOptions& redis_options;
    Server& server;
    Upstream& upstream;
    Target& target;
    Writer& writer;
    Progress& progress;
    Report& report;
  };
  explicit Replication(const Context& context)
      : context_(context), position_(context.writer.position()) {}

  // Returns when it was asked to stop and has caught up.
  Status run();

 private:
  Status connect();
  Status synchronize();
  Result<std::string> read_line();
  Status copy(const std::string& replication_id, uint64_t offset);
  Status copy_keys(uint64_t file_bytes_max);
  Status copy_key(rdb::FileItem& item);
  Status follow();
  Status measure_lag();
  Status apply_commands(resp::ReplyParser& parser, uint64_t received);
  bool finished() const { return goal_ && position_.offset >= *goal_; }

  Context context_;
  Position& position_;
  std::unique_ptr<Spool> spool_;
  bool unavailable_ = false;  // the last attempt failed for a reason that may pass
  std::optional<uint64_t> goal_;
  // Whether the source has its master's writes. What it has is applied before a failure counts.
  std::optional<Status> complete_;
  cli::Deadline next_measurement_{};
  uint64_t changes_ = 0;
};

}  // namespace kvorum::import::redis
