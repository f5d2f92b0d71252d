// The files that Redis keeps in its `dir`: finding, recognizing, moving and writing them. Several
// servers may share the folder, so only the files that the options name are touched.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "base/result.h"
#include "config/config.h"

namespace kvorum::server {

// All files that make up the append-only file, the manifest first.
std::vector<std::filesystem::path> find_aof_files(const Config::Redis& options);

// Depends only on the content, so a copy has the same. Reads little of a file with a checksum.
Result<std::string> fingerprint_of(const std::filesystem::path& file);

// Where a file goes that the node has not written, and must neither serve nor overwrite.
std::filesystem::path aside_path(const Config::Redis& options, const std::filesystem::path& file);
Status move_aside(const Config::Redis& options, const std::filesystem::path& file);
// Durable, except that the file may also remain under its old name.
Status move_file(const std::filesystem::path& from, const std::filesystem::path& to);

// An append-only file that consists of an RDB file alone.
std::filesystem::path aof_base_path(const Config::Redis& options);
std::string aof_manifest_text(const Config::Redis& options);

}  // namespace kvorum::server
