#include "storage/files/file_system.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <utility>

#include "storage/files/async_sync.h"
#include "storage/files/block_buffer.h"

namespace kvorum::storage {

namespace {

tl::unexpected<IoError> failed(std::string_view operation, const std::string& path,
                               int number = errno) {
  return tl::unexpected<IoError>(
      IoError{number, fmt::format("{} {}: {}", operation, path, std::strerror(number))});
}

// Repeats a system call while signals interrupt it.
template <class Call>
auto uninterrupted(const Call& call) {
  auto result = call();
  while (result < 0 && errno == EINTR) result = call();
  return result;
}

// Other file systems may accept O_DIRECT, but block the caller, or need more room to overwrite.
// Linux has told since 6.1 whether a file supports it.
bool suits_direct_writes([[maybe_unused]] int descriptor) {
#ifdef STATX_DIOALIGN
  struct statfs disk {};
  struct statx file {};
  const auto divides_block = [](uint32_t bytes) {
    return bytes != 0 && kDiskBlockBytes % bytes == 0;
  };
  return ::fstatfs(descriptor, &disk) == 0 &&
         (disk.f_type == EXT4_SUPER_MAGIC || disk.f_type == XFS_SUPER_MAGIC) &&
         divides_block(static_cast<uint32_t>(disk.f_bsize)) &&
         ::statx(descriptor, "", AT_EMPTY_PATH, STATX_DIOALIGN, &file) == 0 &&
         (file.stx_mask & STATX_DIOALIGN) != 0 && divides_block(file.stx_dio_mem_align) &&
         divides_block(file.stx_dio_offset_align);
#else
  return false;
#endif
}

// The same file again, whatever its name is now. -1: it cannot be written directly.
int open_for_direct_writes(int descriptor) {
  if (!suits_direct_writes(descriptor)) return -1;
  const std::string link = fmt::format("/proc/self/fd/{}", descriptor);
  return uninterrupted(
      [&] { return ::open(link.c_str(), O_WRONLY | O_CLOEXEC | O_DIRECT | O_DSYNC); });
}

class PosixFile final : public File {
 public:
  PosixFile(int descriptor, std::string path, AsyncSync& async_sync)
      : descriptor_(descriptor), path_(std::move(path)), async_sync_(async_sync) {}
  ~PosixFile() override {
    // The disk must not read memory that has been used again.
    if (!direct_blocks_.empty()) async_sync_.finish();
    if (direct_descriptor_.value_or(-1) >= 0) ::close(*direct_descriptor_);
    ::close(descriptor_);
  }
  PosixFile(const PosixFile&) = delete;
  PosixFile& operator=(const PosixFile&) = delete;

  IoResult<uint64_t> size() override {
    struct stat status {};
    if (::fstat(descriptor_, &status) != 0) return failed("stat", path_);
    return static_cast<uint64_t>(status.st_size);
  }

  IoResult<std::string> read(uint64_t offset, size_t bytes) override {
    std::string out(bytes, '\0');
    size_t have = 0;
    while (have < bytes) {
      ssize_t count = uninterrupted([&] {
        return ::pread(descriptor_, out.data() + have, bytes - have,
                       static_cast<off_t>(offset + have));
      });
      if (count < 0) return failed("read", path_);
      if (count == 0) break;
      have += static_cast<size_t>(count);
    }
    out.resize(have);
    return out;
  }

  IoResult<uint64_t> next_data(uint64_t offset) override {
    off_t found = ::lseek(descriptor_, static_cast<off_t>(offset), SEEK_DATA);
    if (found >= 0) return static_cast<uint64_t>(found);
    if (errno == ENXIO) return size();
    // This file system does not support SEEK_DATA.
    return offset;
  }

  IoStatus write(uint64_t offset, std::string_view bytes) override {
    while (!bytes.empty()) {
      ssize_t count = uninterrupted([&] {
        return ::pwrite(descriptor_, bytes.data(), bytes.size(), static_cast<off_t>(offset));
      });
      if (count < 0) return failed("write", path_);
      if (count == 0) return failed("write", path_, EIO);
      bytes.remove_prefix(static_cast<size_t>(count));
      offset += static_cast<uint64_t>(count);
    }
    return {};
  }

  IoStatus allocate(uint64_t bytes) override {
    int result =
        uninterrupted([&] { return ::fallocate(descriptor_, 0, 0, static_cast<off_t>(bytes)); });
    if (result == 0) return {};
    if (errno != EOPNOTSUPP && errno != ENOSYS) return failed("allocate", path_);
    return fill_with_zeros(bytes);
  }

  IoStatus truncate(uint64_t bytes) override {
    int result = uninterrupted([&] { return ::ftruncate(descriptor_, static_cast<off_t>(bytes)); });
    if (result != 0) return failed("truncate", path_);
    return {};
  }

  IoStatus sync_data() override {
    if (::fdatasync(descriptor_) != 0) return failed("fdatasync", path_);
    return {};
  }

  bool begin_sync_data() override {
    if (!syncing_) syncing_ = async_sync_.begin(descriptor_);
    return syncing_;
  }

  bool sync_ends_within(std::chrono::milliseconds patience) override {
    return !syncing_ || async_sync_.ends_within(patience);
  }

  IoStatus finish_sync_data() override {
    if (!std::exchange(syncing_, false)) return sync_data();
    const int64_t result = async_sync_.finish();
    const std::string_view blocks = std::exchange(direct_blocks_, {});
    if (std::cmp_equal(result, blocks.size())) return {};
    const bool is_refused = !blocks.empty() && (result == -EINVAL || result == -EAGAIN);
    if (result < 0 && !is_refused) {
      return failed(blocks.empty() ? "fdatasync" : "write and fdatasync", path_,
                    static_cast<int>(-result));
    }
    if (is_refused) ::close(*std::exchange(direct_descriptor_, -1));
    // Like any write, it may also end early. An ordinary one completes it, or finds the reason.
    return write(direct_offset_, blocks).and_then([this] { return sync_data(); });
  }

  bool writes_directly() override {
    if (!direct_descriptor_) direct_descriptor_ = open_for_direct_writes(descriptor_);
    return *direct_descriptor_ >= 0;
  }

  bool begin_direct_write(uint64_t offset, std::string_view blocks) override {
    syncing_ = writes_directly() && async_sync_.begin_write(*direct_descriptor_, offset, blocks);
    if (!syncing_) return false;
    direct_offset_ = offset;
    direct_blocks_ = blocks;
    return true;
  }

 private:
  IoStatus fill_with_zeros(uint64_t bytes) {
    auto from = size();
    if (!from) return tl::unexpected<IoError>(std::move(from.error()));
    return write_zeros(*this, *from, bytes);
  }

  const int descriptor_;
  const std::string path_;
  AsyncSync& async_sync_;
  bool syncing_ = false;
  std::optional<int> direct_descriptor_;  // none: not asked for yet
  // Of the direct write in progress.
  uint64_t direct_offset_ = 0;
  std::string_view direct_blocks_;
};

class PosixFileSystem final : public FileSystem {
 public:
  IoResult<std::unique_ptr<File>> open(const std::string& path, Mode mode) override {
    int flags = O_RDWR | O_CLOEXEC;
    if (mode == Mode::kCreateNew) flags |= O_CREAT | O_EXCL;
    int descriptor = uninterrupted([&] { return ::open(path.c_str(), flags, 0640); });
    if (descriptor < 0) return failed(mode == Mode::kCreateNew ? "create" : "open", path);
    // Callers read large blocks anyway. The kernel's read-ahead would only fill the page cache with
    // unwritten space, which next_data() could then no longer skip.
    (void)::posix_fadvise(descriptor, 0, 0, POSIX_FADV_RANDOM);
    return std::make_unique<PosixFile>(descriptor, path, async_sync_);
  }

  IoResult<std::vector<std::string>> list(const std::string& folder) override {
    DIR* stream = ::opendir(folder.c_str());
    if (stream == nullptr) return failed("list", folder);
    std::vector<std::string> names;
    errno = 0;
    while (const dirent* entry = ::readdir(stream)) {
      std::string_view name = entry->d_name;
      if (name != "." && name != "..") names.emplace_back(name);
      errno = 0;
    }
    int number = errno;
    ::closedir(stream);
    if (number != 0) return failed("list", folder, number);
    std::sort(names.begin(), names.end());
    return names;
  }

  IoStatus make_folder(const std::string& folder) override {
    if (::mkdir(folder.c_str(), 0700) == 0) return {};
    int number = errno;
    struct stat status {};
    if (number == EEXIST && ::stat(folder.c_str(), &status) == 0 && S_ISDIR(status.st_mode)) {
      return {};
    }
    return failed("make folder", folder, number);
  }

  IoStatus rename(const std::string& from, const std::string& to) override {
    if (std::rename(from.c_str(), to.c_str()) != 0) {
      return failed("rename", fmt::format("{} to {}", from, to));
    }
    return {};
  }

  IoStatus remove(const std::string& path) override {
    if (::unlink(path.c_str()) != 0) return failed("remove", path);
    return {};
  }

  IoStatus sync_folder(const std::string& folder) override {
    int descriptor =
        uninterrupted([&] { return ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC); });
    if (descriptor < 0) return failed("open folder", folder);
    int result = ::fsync(descriptor);
    int number = errno;
    ::close(descriptor);
    // Some file systems return this because their folders are always durable.
    if (result != 0 && number != EINVAL) return failed("sync folder", folder, number);
    return {};
  }

 private:
  AsyncSync async_sync_;
};

}  // namespace

std::unique_ptr<FileSystem> make_posix_file_system() {
  return std::make_unique<PosixFileSystem>();
}

IoStatus write_zeros(File& file, uint64_t from, uint64_t to) {
  if (from >= to) return {};
  const std::string zeros(std::min<uint64_t>(to - from, 1 << 20), '\0');
  while (from < to) {
    const uint64_t count = std::min<uint64_t>(zeros.size(), to - from);
    IoStatus written = file.write(from, std::string_view(zeros).substr(0, count));
    if (!written) return written;
    from += count;
  }
  return {};
}

}  // namespace kvorum::storage
