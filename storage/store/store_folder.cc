#include "storage/store/store_folder.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <optional>
#include <system_error>

#include "base/damage.h"
#include "base/disk.h"

namespace kvorum::storage {
namespace {

namespace fs = std::filesystem;

tl::unexpected<Error> could_not(std::string_view operation, const std::string& path) {
  return fail("could not {} {}: {}", operation, path, std::strerror(errno));
}

// Accepts tables, the engine's own files, and files like `keys.wt.1`. The engine renames a table to
// that if its creation was interrupted and has to be repeated.
bool is_engine_file(const std::string& name) {
  const size_t suffix = name.rfind(".wt");
  return name.starts_with("WiredTiger") ||
         (suffix != std::string::npos &&
          (name.size() == suffix + 3 ||
           (name[suffix + 3] == '.' && name.size() > suffix + 4 &&
            std::all_of(name.begin() + static_cast<std::ptrdiff_t>(suffix) + 4, name.end(),
                        [](unsigned char c) { return std::isdigit(c) != 0; }))));
}

// The engine's first file. It leads to all others.
constexpr std::string_view kTurtle = "WiredTiger.turtle";
// The engine writes this file and renames it to kTurtle. If a start finds it without kTurtle, the
// engine renames it even if it is incomplete.
constexpr std::string_view kNextTurtle = "WiredTiger.turtle.set";

// What the turtle file says about the engine's metadata. nullopt if only the beginning of the file
// was written: the creation of the store was interrupted there, and the engine can't open it.
std::optional<std::string> metadata_description(const fs::path& folder) {
  std::ifstream file(folder / kTurtle);
  for (std::string line; std::getline(file, line);) {
    // The next line has the value, and ends with a line feed.
    if (line == "file:WiredTiger.wt" && std::getline(file, line) && !file.eof()) return line;
  }
  return std::nullopt;
}

// Syncs the entries that lead to an existing folder, up to the root of its file system. Only an I/O
// error fails: these folders may belong to others, be read-only, or lie outside a sandbox.
Status sync_ancestors(const fs::path& folder) {
  std::error_code error;
  fs::path at = fs::canonical(folder, error);
  struct stat own {};
  if (error || ::stat(at.c_str(), &own) != 0) return ok();
  while (at.has_relative_path()) {
    at = at.parent_path();
    struct stat above {};
    if (::stat(at.c_str(), &above) != 0 || above.st_dev != own.st_dev) break;
    const Descriptor opened(at, O_RDONLY);
    if (opened.ok() && ::fsync(opened.number()) != 0 && errno == EIO) return could_not("sync", at);
  }
  return ok();
}

}  // namespace

Status make_folder(const std::string& folder) {
  std::error_code error;
  const fs::path path = without_trailing_slash(folder);
  std::vector<fs::path> missing;
  for (fs::path at = path; at.has_relative_path() && !fs::exists(at, error);
       at = at.parent_path()) {
    missing.push_back(at);
  }
  if (path.has_parent_path()) fs::create_directories(path.parent_path(), error);
  if (!error && ::mkdir(path.c_str(), 0700) != 0) {
    const int cause = errno == EEXIST ? ENOTDIR : errno;
    if (!fs::is_directory(path, error)) error = {cause, std::generic_category()};
  }
  if (error) return fail("could not make the folder {}: {}", folder, error.message());
  for (const fs::path& made : missing) {
    // A parent that may be written but not read cannot be synced.
    const std::string parent = parent_folder(made);
    if (::access(parent.c_str(), R_OK) != 0) continue;
    if (Status synced = sync_path(parent); !synced) return synced;
  }
  // What existed may not be durable either: `mkdir` syncs nothing, nor does a run that died here.
  return sync_ancestors(missing.empty() ? folder : parent_folder(missing.back()));
}

Result<std::vector<std::string>> names_in(const std::string& folder) {
  std::error_code error;
  std::vector<std::string> names;
  fs::directory_iterator at(folder, error);
  for (; !error && at != fs::directory_iterator(); at.increment(error)) {
    names.push_back(at->path().filename());
  }
  if (error) return fail("could not list the folder {}: {}", folder, error.message());
  return names;
}

Status sync_path(const std::string& path) {
  Descriptor opened(path, O_RDONLY);
  if (!opened.ok()) return could_not("open", path);
  if (::fsync(opened.number()) != 0) return could_not("sync", path);
  return ok();
}

Status sync_store_files(const std::string& folder) {
  auto names = names_in(folder);
  if (!names) return tl::unexpected(names.error());
  for (const std::string& name : *names) {
    if (Status synced = sync_path(fs::path(folder) / name); !synced) return synced;
  }
  return sync_path(folder);
}

std::string without_trailing_slash(const std::string& folder) {
  const size_t last = folder.find_last_not_of('/');
  return last == std::string::npos ? folder : folder.substr(0, last + 1);
}

std::string parent_folder(const std::string& folder) {
  const fs::path path = without_trailing_slash(folder);
  return path.has_parent_path() ? path.parent_path() : ".";
}

Result<bool> examine_store_folder(const std::string& folder) {
  auto names = names_in(folder);
  if (!names) return tl::unexpected(names.error());
  bool recorded = false;  // the engine's metadata or a backup record exists
  bool data = false;
  for (const std::string& name : *names) {
    if (!is_engine_file(name)) {
      return fail("the folder {} is not a store: it holds {}", folder, name);
    }
    const std::string path = fs::path(folder) / name;
    if (name == kTurtle && !Descriptor(path, O_RDONLY).ok()) return could_not("read", path);
    recorded |= (name == kTurtle && metadata_description(folder)) || name == kBackupRecord;
    data |= !name.starts_with("WiredTiger");
  }
  if (data && !recorded) {
    return fail("the store in {} is damaged: its metadata ({}) is gone while data files remain. {}",
                folder, kTurtle, kDamageAdvice);
  }
  return recorded;
}

void remove_incomplete_creation(const std::string& folder) {
  std::error_code missing;
  fs::remove(fs::path(folder) / kNextTurtle, missing);
  fs::remove(fs::path(folder) / kTurtle, missing);
}

// The first opening of a copy writes the turtle file before the metadata has a checkpoint. If it
// was interrupted there, only the record leads to the data.
bool has_stale_backup_record(const std::string& folder) {
  std::error_code error;
  return fs::exists(fs::path(folder) / kBackupRecord, error) &&
         fs::exists(fs::path(folder) / "WiredTiger.wt", error) &&
         metadata_description(folder).value_or("").find("WiredTigerCheckpoint") !=
             std::string::npos;
}

Status remove_backup_record(const std::string& folder) {
  const std::string path = fs::path(folder) / kBackupRecord;
  if (::unlink(path.c_str()) != 0) return could_not("remove", path);
  return sync_path(folder);
}

uint64_t folder_bytes(const std::string& folder) {
  uint64_t bytes = 0;
  auto names = names_in(folder);
  if (!names) return 0;
  for (const std::string& name : *names) {
    std::error_code error;
    uint64_t size = fs::file_size(fs::path(folder) / name, error);
    if (!error) bytes += size;
  }
  return bytes;
}

uint64_t free_store_bytes(const std::string& folder) {
  // The folder is missing for a moment while it is being replaced.
  const std::optional<uint64_t> free = free_disk_bytes(folder);
  return free ? *free : free_disk_bytes(parent_folder(folder)).value_or(0);
}

}  // namespace kvorum::storage
