#include "cli/maintenance/stream/read_stream.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <utility>

#include "base/logger.h"
#include "base/time_text.h"
#include "cli/deadline.h"
#include "net/fd.h"
#include "node/recovery/restore.h"
#include "replica/backup_stream.h"
#include "storage/store/store_folder.h"
#include "storage/wal/wal_scan.h"

namespace kvorum::maintenance {
namespace {

using replica::BackupStreamReader;

Result<size_t> read_input(int input, std::span<char> into) {
  size_t done = 0;
  while (done < into.size()) {
    const ssize_t count = ::read(input, &into[done], into.size() - done);
    if (count == 0) break;
    if (count > 0) {
      done += static_cast<size_t>(count);
    } else if (errno == EAGAIN) {
      cli::wait_readable({input}, cli::kNever);
    } else if (errno != EINTR) {
      return fail("{}", net::errno_text(errno));
    }
  }
  return done;
}

Result<BackupStreamReader> open_stream(const std::string& path) {
  const std::string name = path == "-" ? "standard input" : path;
  const int number = path == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                 : ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (number < 0) return fail("can't read {}: {}", name, net::errno_text(errno));
  const auto input = std::make_shared<net::Fd>(number);
  if (::isatty(number) != 0) return fail("{} is a terminal: pipe a backup into this command", name);
  // With a larger pipe, its writer has room while we wait for the disk.
  constexpr int kPipeBytes = 1 << 20;
  (void)::fcntl(number, F_SETPIPE_SZ, kPipeBytes);
  return BackupStreamReader(
      [input](std::span<char> into) { return read_input(input->get(), into); }, name);
}

Status unpack_stream(BackupStreamReader& stream, const replica::Backup& backup,
                     const std::string& folder) {
  if (Status made = storage::make_folder(folder); !made) return made;
  uint64_t needed = 0;
  for (const storage::CopiedFile& file : backup.files) needed += file.bytes;
  if (storage::free_store_bytes(folder) < needed) {
    return fail("the backup needs {} bytes, more than the disk of {} has free: make room", needed,
                folder);
  }
  const auto files = storage::make_posix_file_system();
  for (const storage::CopiedFile& file : backup.files) {
    const auto copy = files->open(folder + "/" + file.name, storage::FileSystem::Mode::kCreateNew);
    if (!copy) return storage::wal::as_error(copy.error());
    uint64_t offset = 0;
    Status copied = stream.read_file(file, [&](std::string_view bytes) {
      const auto written = (*copy)->write(std::exchange(offset, offset + bytes.size()), bytes);
      return written ? ok() : storage::wal::as_error(written.error());
    });
    if (!copied) return copied;
  }
  return stream.finish().and_then([&folder] { return storage::sync_store_files(folder); });
}

Status describe_stream(BackupStreamReader& stream) {
  const Result<replica::Backup> backup = stream.begin();
  if (!backup) return tl::unexpected(backup.error());
  fmt::print("manifest: backup of cluster {}, taken {}\n", backup->cluster,
             utc_text(backup->taken_ms));
  if (backup->stale == true) fmt::print("manifest: {}\n", replica::kStaleBackup);
  for (const storage::CopiedFile& file : backup->files) {
    if (Status read = stream.read_file(file, [](std::string_view) { return ok(); }); !read) {
      return read;
    }
  }
  return stream.finish().map([&backup] {
    fmt::print("stream: {} keys at entry {}, revision {}\n", backup->keys, backup->last.index,
               backup->revision);
  });
}

}  // namespace

bool names_stream(const std::string& path) {
  std::error_code error;
  const auto status = std::filesystem::status(path, error);
  return path == "-" || (exists(status) && !is_directory(status));
}

Result<std::string> restore_stream(const std::string& path, const Config& config,
                                   server::RevisionsUsed used) {
  Result<BackupStreamReader> stream = open_stream(path);
  if (!stream) return tl::unexpected(stream.error());
  const Result<replica::Backup> backup = stream->begin();
  if (!backup) return tl::unexpected(backup.error());
  if (backup->stale == true) log_warning("{}", replica::kStaleBackup);
  const auto unpack = [&](const std::string& to) { return unpack_stream(*stream, *backup, to); };
  return server::restore_store({stream->name(), unpack}, config, used);
}

Result<bool> check_stream(const std::string& path) {
  Result<BackupStreamReader> stream = open_stream(path);
  if (!stream) return tl::unexpected(stream.error());
  const Status intact = describe_stream(*stream);
  if (intact) return true;
  if (!stream->found_damage()) return tl::unexpected(intact.error());
  fmt::print("stream: DAMAGED: {}\n", intact.error().message);
  return false;
}

}  // namespace kvorum::maintenance
