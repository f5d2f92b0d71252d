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

// These differ for a copy, and are empty if there is no such file. That of a file also changes when
// the file is written.
std::string file_stamp(const std::filesystem::path& file);
std::string folder_stamp(const std::filesystem::path& folder);
// False if that cannot be found out, as for another user's file.
bool is_being_written(const std::filesystem::path& file);

// Where a file goes that the node has not written, and must neither serve nor overwrite. Higher
// numbers are for when that place is taken.
std::filesystem::path aside_path(const Config::Redis& options, const std::filesystem::path& file,
                                 int number = 1);
// Keeps the files together, and replaces none. Returns the new path of the first.
Result<std::filesystem::path> move_aside(const Config::Redis& options,
                                         const std::vector<std::filesystem::path>& files);
// Durable, except that the file may also remain under its old name.
Status move_file(const std::filesystem::path& from, const std::filesystem::path& to);

// An append-only file that consists of an RDB file alone.
std::filesystem::path aof_base_path(const Config::Redis& options);
std::string aof_manifest_text(const Config::Redis& options);

}  // namespace kvorum::server
