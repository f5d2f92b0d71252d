#include "server/rdb/redis_folder_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <set>

#include "base/file_text.h"
#include "config/read_file.h"
#include "config/redis_persistence.h"
#include "net/fd.h"
#include "rdb/crc64.h"
#include "resp/quoting.h"
#include "storage/store/store_folder.h"

namespace kvorum::server {
namespace {

constexpr const char* kAsideEnding = ".before-kvorum";

// Redis names the parts <appendfilename>.<number>.<kind>. A file from before Redis 7 keeps its
// name.
bool is_aof_part(std::string_view name, std::string_view aof_file) {
  if (!name.starts_with(aof_file)) return false;
  name.remove_prefix(aof_file.size());
  if (name.empty()) return true;
  const size_t kind_at = name.find_first_not_of("0123456789", 1);
  if (name[0] != '.' || kind_at == 1 || kind_at == std::string_view::npos) return false;
  const std::string_view kind = name.substr(kind_at);
  return kind == ".base.rdb" || kind == ".base.aof" || kind == ".incr.aof";
}

// A manifest may give its parts any names. Its lines are pairs of a key and a value.
std::set<std::string> parts_named_in(const std::filesystem::path& manifest) {
  std::error_code error;
  if (!std::filesystem::is_regular_file(manifest, error)) return {};
  const std::string text = config::read_file(manifest).value_or("");
  std::set<std::string> names;
  for (std::string_view rest = text; !rest.empty();) {
    const std::vector<std::string> words = resp::split_quoted(take_line(rest));
    for (size_t at = 0; at + 1 < words.size(); at += 2) {
      if (words[at] == "file") names.insert(words[at + 1]);
    }
  }
  return names;
}

Result<uint64_t> checksum_from(int fd, off_t offset) {
  std::string part(1 << 20, '\0');
  for (uint64_t crc = 0;;) {
    const ssize_t count = ::pread(fd, part.data(), part.size(), offset);
    if (count < 0) return fail("{}", net::errno_text(errno));
    if (count == 0) return crc;
    crc = rdb::crc64({part.data(), static_cast<size_t>(count)}, crc);
    offset += count;
  }
}

}  // namespace

std::vector<std::filesystem::path> find_aof_files(const Config::Redis& options) {
  namespace fs = std::filesystem;
  std::vector<fs::path> files;
  const fs::path manifest = config::manifest_path(options);
  if (config::may_exist(manifest)) files.push_back(manifest);
  const std::set<std::string> named = parts_named_in(manifest);
  std::error_code error;
  for (fs::directory_iterator at(manifest.parent_path(), error), end; !error && at != end;
       at.increment(error)) {
    const std::string name = at->path().filename();
    if (named.contains(name) || is_aof_part(name, options.aof_file)) files.push_back(at->path());
  }
  const fs::path single = fs::path(options.dir) / options.aof_file;
  if (config::may_exist(single) && std::ranges::count(files, single) == 0) files.push_back(single);
  return files;
}

// An RDB file ends with its checksum, or with zeros. Redis only appends to the other files.
Result<std::string> fingerprint_of(const std::filesystem::path& file) {
  const auto unreadable = [&file](const std::string& why) {
    return fail("can't read {}: {}", file.string(), why);
  };
  struct stat info {};
  if (::stat(file.c_str(), &info) != 0) return unreadable(net::errno_text(errno));
  if (!S_ISREG(info.st_mode)) return "special";
  const net::Fd fd(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
  if (!fd.valid()) return unreadable(net::errno_text(errno));
  constexpr off_t kEndBytes = rdb::kChecksumBytes;
  constexpr off_t kTailBytes = 1 << 16;
  // The checksum of zeros is zero.
  Result<uint64_t> crc = checksum_from(fd.get(), std::max<off_t>(info.st_size - kEndBytes, 0));
  if (!crc) return unreadable(crc.error().message);
  const uint64_t end = *crc;
  crc = checksum_from(fd.get(), end == 0 ? 0 : std::max<off_t>(info.st_size - kTailBytes, 0));
  if (!crc) return unreadable(crc.error().message);
  return fmt::format("{}-{:016x}-{:016x}", info.st_size, end, *crc);
}

std::string file_stamp(const std::filesystem::path& file) {
  struct stat info {};
  if (::stat(file.c_str(), &info) != 0) return {};
  return fmt::format("{}-{}.{}", info.st_ino, info.st_mtim.tv_sec, info.st_mtim.tv_nsec);
}

// File systems soon use the number of a removed folder again, so the time of creation is needed.
std::string folder_stamp(const std::filesystem::path& folder) {
  struct statx info {};
  if (::statx(AT_FDCWD, folder.c_str(), 0, STATX_INO | STATX_BTIME, &info) != 0) return {};
  return fmt::format("{}-{}.{}", info.stx_ino, info.stx_btime.tv_sec, info.stx_btime.tv_nsec);
}

// The kernel grants no read lease on such a file. Whoever opens the file during our lease causes a
// signal, so that must be one that is ignored.
bool is_being_written(const std::filesystem::path& file) {
  std::error_code error;
  if (!std::filesystem::is_regular_file(file, error)) return false;
  const net::Fd fd(::open(file.c_str(), O_RDONLY | O_CLOEXEC));
  return fd.valid() && ::fcntl(fd.get(), F_SETSIG, SIGURG) == 0 &&
         ::fcntl(fd.get(), F_SETLEASE, F_RDLCK) != 0 && errno == EAGAIN;
}

std::filesystem::path aside_path(const Config::Redis& options, const std::filesystem::path& file,
                                 int number) {
  const std::string ending =
      number == 1 ? kAsideEnding : fmt::format("{}-{}", kAsideEnding, number);
  const std::filesystem::path dir = options.dir;
  if (file.parent_path() == dir) return file.string() + ending;
  return dir / (options.aof_folder + ending) / file.filename();
}

Result<std::filesystem::path> move_aside(const Config::Redis& options,
                                         const std::vector<std::filesystem::path>& files) {
  int number = 1;
  const auto is_taken = [&](const std::filesystem::path& file) {
    std::error_code error;
    return std::filesystem::exists(aside_path(options, file, number), error);
  };
  while (std::ranges::any_of(files, is_taken)) ++number;
  for (const std::filesystem::path& file : files) {
    if (Status s = move_file(file, aside_path(options, file, number)); !s)
      return tl::unexpected(s.error());
  }
  return aside_path(options, files.front(), number);
}

Status move_file(const std::filesystem::path& from, const std::filesystem::path& to) {
  const std::filesystem::path folder = to.parent_path();
  std::error_code error;
  const bool is_new = std::filesystem::create_directory(folder, error);
  if (!error) std::filesystem::rename(from, to, error);
  if (error) return fail("can't move {} to {}: {}", from.string(), to.string(), error.message());
  Status synced = storage::sync_path(folder);
  return synced && is_new ? storage::sync_path(folder.parent_path()) : synced;
}

std::filesystem::path aof_base_path(const Config::Redis& options) {
  return config::manifest_path(options).replace_filename(options.aof_file + ".1.base.rdb");
}

std::string aof_manifest_text(const Config::Redis& options) {
  std::string text = "file ";
  resp::append_word(text, aof_base_path(options).filename().string());
  return text + " seq 1 type b\n";
}

}  // namespace kvorum::server
