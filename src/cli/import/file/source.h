// The source for a file or a folder. It is read twice: first to check it, and then to copy it. So a
// damaged file changes nothing. Main thread only.
#pragma once

#include <memory>
#include <optional>

#include "cli/import/file/files.h"
#include "cli/import/source.h"

namespace kvorum::import {

struct FileOptions {
  // A switch that was given and applies only to a zone file.
  std::optional<std::string_view> zone_flag() const {
    if (ignore_ttls) return "--ignore-ttls";
    if (lenient) return "--lenient";
    return std::nullopt;
  }

  bool merge = false;        // the target's other keys stay
  std::string origin;        // of a zone file
  bool ignore_ttls = false;  // of a zone file
  bool lenient = false;      // for a zone file
  std::string only_for;      // of Consul's export: "consul", "redis" or empty
  std::string spool_dir;
  DatabaseMap map;  // for Redis' files
  // If set, the last part of an append-only file may be truncated. It is copied up to the offset.
  std::function<void(uint64_t offset)> cut_off;
  // Old and new names of Redis' `rename-command`. An append-only file has the new ones.
  std::vector<std::pair<std::string, std::string>> renamed;
};

//   location = path ["?prefix=" bytes]
Result<std::unique_ptr<Source>> open_file_source(const SourceOptions& options,
                                                 const FileOptions& file_options);
// For files that are open already, and no snapshot of etcd.
Result<std::unique_ptr<Source>> check_files(Files files, const FileOptions& options,
                                            const std::string& prefix, Progress& progress);

}  // namespace kvorum::import
