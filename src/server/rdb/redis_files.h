// RedisFiles: the dump and the append-only file of a node in place of Redis. A file that the node
// has neither loaded nor written may hold other data, so it stops the start. A crash at any step
// leaves only files that the node's record names. One thread at a time.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "config/config.h"
#include "server/rdb/redis_files_record.h"

namespace kvorum::server {

class RedisFiles {
 public:
  enum class Start : uint8_t {
    kLoads,    // the node is new, or its load was interrupted
    kJoins,    // it is new, and gets its data from other members
    kRestarts  // it has data
  };
  // Changes nothing, and may run beside Redis or the node. Fails if the node must not start.
  // nullopt: it keeps no such files.
  static Result<std::optional<RedisFiles>> examine(const Config& config, Start start);
  // Fails if a running Redis appends to its file.
  Status check_unused() const;
  // Call the first once the data folder is locked, and if loads(), the second after the load. From
  // then on, no outdated append-only file is left for a backup job to copy.
  Status begin();
  Status end_load(uint64_t revision);

  const Config::Redis& options() const { return options_; }
  bool loads() const { return loads_; }
  // These two describe the dump at the start. It may lack writes that have no revision.
  std::optional<uint64_t> dump_revision() const { return record_.revision; }
  bool may_have_old_dump() const { return may_have_old_dump_; }
  // Whether the file is there, as the node has written it.
  bool has_own_dump() const;
  bool has_own_aof() const;

  // The next RDB file is written here, and must be synced before it is published.
  std::filesystem::path temporary_path() const;
  Status publish_dump(uint64_t revision);
  Status publish_aof();
  Status remove_own_aof();
  // The node stops, and the dump has all its data. So a copy of it may be put in its place.
  Status note_complete();

 private:
  using Origin = RedisFilesRecord::Origin;
  using Paths = std::vector<std::filesystem::path>;

  RedisFiles(Config::Redis options, std::string data_dir)
      : options_(std::move(options)), data_dir_(std::move(data_dir)) {}

  Paths present() const;
  Status check_loadable() const;
  Status check_none_abandoned() const;
  Status check_known(bool goes_by_time, bool may_load);
  Status take_over();
  bool is_own(const std::filesystem::path& file) const;
  bool was_put_in_place() const;
  // Removes the node's own append-only file, and moves any other one aside.
  Status retire_aof();
  // Records the temporary file, and then gives it this name.
  Status publish(const std::filesystem::path& file);
  // Brings the record up to date with the files, and writes it.
  Status settle_record();

  Config::Redis options_;
  std::string data_dir_;
  RedisFilesRecord record_;
  bool loads_ = false;
  bool may_have_old_dump_ = false;
  // A release without the record has left it, or the data were restored beside it.
  bool has_unrecorded_dump_ = false;
};

}  // namespace kvorum::server
