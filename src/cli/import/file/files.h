// Files: what a path stands for. That is one file, or the parts that a manifest lists. They can be
// read several times, also if the path is a pipe. Main thread only.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/import/file/formats.h"
#include "net/fd.h"

namespace kvorum::import {

// It stays open, so that a rename or a rewrite by Redis does not change it between two readings.
struct OpenFile {
  std::string reopened_path() const;

  std::string name;  // for messages
  net::Fd fd;
};

struct Files {
  // `path` may be the folder of Redis. A pipe, and a gzipped etcd snapshot, are copied to a file
  // without a name in `spool_dir`.
  static Result<Files> open(const std::string& path, const std::string& spool_dir);
  // One append-only file. Unlike for open(), it may be empty or cut off anywhere.
  static Result<Files> open_append_only(const std::string& path);
  // For a zone's $INCLUDE: looks beside the first part, then in the current folder. Returns the
  // path to read it from.
  Result<std::string> open_included(const std::string& path, const std::string& spool_dir);

  Format format;  // never kManifest
  std::vector<OpenFile> parts;
  std::map<std::string, OpenFile> included = {};
};

}  // namespace kvorum::import
