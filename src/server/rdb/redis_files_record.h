// What a node remembers of Redis' files, in its data folder.
//
//   <data>/redis-files   checked lines (base/checked_lines.h):
//     <fingerprint> own | found    a file that the node has written, or found at its first start
//     revision <number> | folder <stamp> | placed <stamp> | dump <path> | manifest <path>
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/result.h"

namespace kvorum::server {

struct RedisFilesRecord {
  enum class Origin : uint8_t { kOwn, kFound };

  // nullopt if there is none. A damaged one knows no file.
  static std::optional<RedisFilesRecord> read(const std::string& data_dir);
  Status write(const std::string& data_dir) const;

  std::map<std::string, Origin> known;  // by fingerprint
  std::optional<uint64_t> revision;     // of the data in the dump, if that is known
  std::string folder;                   // folder_stamp() of the data folder
  std::string placed;                   // file_stamp() of the dump, while it may be outdated
  // Where the node has kept the files.
  std::string dump;
  std::string manifest;
};

}  // namespace kvorum::server
