#include "journal.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <mutex>

#include "rules.h"

namespace crossing {
namespace {

namespace fs = std::filesystem;

int journal = -1;
std::shared_mutex changing;  // no sync begins between the record of a change and the change

struct Inode {
  std::string id;  // empty if it has no name
  off_t size = 0;
  bool is_folder = false;
};

// The id includes the time of birth, because file systems reuse the numbers of inodes.
Inode inode_of(const std::string& path) {
  struct statx found {};
  const int code = ::statx(AT_FDCWD, path.c_str(), 0, STATX_BASIC_STATS | STATX_BTIME, &found);
  if (code != 0 || found.stx_nlink == 0) return {};
  return {std::to_string(found.stx_ino) + "-" + std::to_string(found.stx_btime.tv_nsec),
          static_cast<off_t>(found.stx_size), S_ISDIR(found.stx_mode)};
}

std::string time_now() {
  return std::to_string(std::chrono::steady_clock::now().time_since_epoch().count());
}

bool keep(const fs::path& file, const Inode& inode) {
  return ::link(file.c_str(), control_path("kept/" + inode.id).c_str()) == 0 || errno == EEXIST;
}

std::string record_of_folder(const std::string& path, const Inode& folder) {
  std::string lines;
  std::error_code removed;
  for (const fs::directory_entry& entry : fs::directory_iterator(path, removed)) {
    const Inode inode = inode_of(entry.path());
    if (inode.id.empty() || !(inode.is_folder || keep(entry.path(), inode))) continue;
    lines.append(inode.is_folder ? "d " : "f ").append(inode.id).append(" ");
    lines.append(entry.path().filename().string()).append("\n");
  }
  const auto count = std::count(lines.begin(), lines.end(), '\n');
  return "folder " + folder.id + " " + time_now() + " " + std::to_string(count) + "\n" + lines;
}

// Opens the file again, because the caller's descriptor may be for writing only.
std::string bytes_at(const std::string& path, off_t offset, off_t length) {
  if (length <= 0) return {};
  std::string bytes(static_cast<size_t>(length), '\0');
  const int file = ::openat(AT_FDCWD, path.c_str(), O_RDONLY | O_CLOEXEC);
  ::lseek(file, offset, SEEK_SET);
  const ssize_t count = ::read(file, bytes.data(), bytes.size());
  if (count < 0) std::abort();
  ::close(file);
  bytes.resize(static_cast<size_t>(count));
  return bytes;
}

}  // namespace

void open_journal(const std::string& root) {
  const std::string folder = control_path("journal/");
  if (!fs::exists(folder)) return;
  const bool is_first = fs::is_empty(folder);
  journal = ::openat(AT_FDCWD, (folder + time_now()).c_str(),
                     O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (journal < 0) std::abort();
  if (!is_first) return;
  append_record(record_of_sync(root));
  for (const fs::directory_entry& entry : fs::recursive_directory_iterator(root)) {
    if (entry.is_directory()) append_record(record_of_sync(entry.path()));
  }
}

std::shared_lock<std::shared_mutex> note_change(const std::string& path, off_t offset,
                                                off_t length) {
  if (journal < 0) return {};
  std::shared_lock lock(changing);
  const Inode inode = inode_of(path);
  if (inode.id.empty() || inode.is_folder) return lock;
  const std::string old = bytes_at(path, offset, std::min(length, inode.size - offset));
  append_record("change " + inode.id + " " + time_now() + " " + std::to_string(inode.size) + " " +
                std::to_string(offset) + " " + std::to_string(old.size()) + "\n" + old);
  return lock;
}

std::string record_of_sync(const std::string& path) {
  if (journal < 0) return {};
  const std::lock_guard lock(changing);
  const Inode inode = inode_of(path);
  if (inode.id.empty()) return {};
  if (inode.is_folder) return record_of_folder(path, inode);
  return "synced " + inode.id + " " + time_now() + "\n";
}

std::string record_of_durable_write(const std::string& path) {
  const Inode inode = journal >= 0 ? inode_of(path) : Inode{};
  return inode.id.empty() ? "" : "written " + inode.id + "\n";
}

void append_record(const std::string& record) {
  static const auto write = original<decltype(::write)>("write");
  static std::mutex mutex;  // so that nothing follows a record that a kill has cut short
  if (record.empty()) return;
  const std::lock_guard lock(mutex);
  if (write(journal, record.data(), record.size()) != std::ssize(record)) std::abort();
}

}  // namespace crossing
