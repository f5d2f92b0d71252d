// RedisFiles: the dump and the append-only file of a node in place of Redis, and its record of
// which of them it has loaded or written. Any other such file may hold other data, so it stops the
// start. A crash at any step leaves only files that the record names. One thread at a time.
//
//   <data>/redis-files   checked lines (base/checked_lines.h):
//     <fingerprint> own | found    a file that the node has written, or found at its first start
//     revision <number>            of the data in the dump; absent if that is unknown
//     placed <inode> <time>        of the data folder and the dump, while the dump may be outdated
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "base/checked_lines.h"
#include "base/result.h"
#include "config/config.h"

namespace kvorum::server {

class RedisFiles {
 public:
  enum class Start : uint8_t {
    kLoads,    // the node is new, or its load was interrupted
    kJoins,    // it is new, and gets its data from other members
    kRestarts  // it has data
  };
  // Changes nothing. Fails if the node must not start. nullopt: it keeps no such files.
  static Result<std::optional<RedisFiles>> examine(const Config& config, Start start);

  // Call this once the data folder is locked, or if loads(), with the revision after the load. From
  // then on, no outdated append-only file is left for a backup job to copy.
  Status take_over(std::optional<uint64_t> loaded_revision);

  const Config::Redis& options() const { return options_; }
  bool loads() const { return loads_; }
  bool shares_disk() const;
  std::optional<uint64_t> dump_revision() const { return revision_; }
  // The next RDB file is written here, and must be synced before it is published.
  std::filesystem::path temporary_path() const;
  Status publish_dump(uint64_t revision);
  Status publish_aof();
  // Removes an append-only file that the node has written, and moves any other one aside.
  Status retire_aof();
  // The node stops, and the dump has all its data. So a copy of it may be put in its place.
  Status note_complete();

 private:
  RedisFiles(Config::Redis options, std::string data_dir)
      : options_(std::move(options)), data_dir_(std::move(data_dir)) {}

  std::vector<std::filesystem::path> present() const;
  Status check_loadable() const;
  // False if there is no record.
  bool read_record();
  Result<bool> is_known(const std::filesystem::path& file) const;
  std::string placement() const;
  bool was_put_in_place() const;
  // Records the temporary file, and then gives it this name.
  Status publish(const std::filesystem::path& file);
  // Forgets the files that are gone.
  Status settle_record();
  Status write_record() const;

  Config::Redis options_;
  std::string data_dir_;
  NamedValues known_;  // by fingerprint
  std::optional<uint64_t> revision_;
  std::string placed_;
  bool loads_ = false;
  // A release without the record has left them, or the data were restored beside them.
  std::vector<std::filesystem::path> unrecorded_;
};

}  // namespace kvorum::server
