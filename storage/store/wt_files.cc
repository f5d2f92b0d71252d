#include "storage/store/wt_files.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <link.h>
#include <sys/stat.h>
#include <unistd.h>
#include <wiredtiger_ext.h>

#include <algorithm>
#include <atomic>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "base/check.h"
#include "storage/store/frozen_files.h"
#include "storage/store/wt_memory.h"

extern "C" {
// The engine finds this function by name (see engine_options), so the linker must keep it.
__attribute__((visibility("default"))) int kvorum_use_files(WT_CONNECTION* connection,
                                                            WT_CONFIG_ARG* /*config*/) {
  return kvorum::storage::WtFiles::install(connection);
}
}

#ifdef KVORUM_SANITIZE_THREAD
extern "C" {
void __tsan_acquire(void* address);
void __tsan_release(void* address);
}
#endif

namespace kvorum::storage {
namespace {

// The kernel transfers at most 2 GiB per call.
constexpr size_t kTransferMax = size_t{1} << 30;

thread_local WtFiles* opening_files = nullptr;
thread_local FrozenFiles* opening_frozen = nullptr;

struct OpenFile : WT_FILE_HANDLE {
  explicit OpenFile(int descriptor) : WT_FILE_HANDLE{}, number(descriptor), content(descriptor) {}

  WtFiles* files = nullptr;
  const int number;
  OverlaidFile content;
  bool has_pages = false;  // others are not read by views, and may not be synced
  std::atomic<uint64_t> written_bytes{0};
};

// The engine passes open files from thread to thread, but ThreadSanitizer cannot see how.
void will_pass([[maybe_unused]] void* file) {
#ifdef KVORUM_SANITIZE_THREAD
  __tsan_release(file);
#endif
}
void was_passed([[maybe_unused]] void* file) {
#ifdef KVORUM_SANITIZE_THREAD
  __tsan_acquire(file);
#endif
}

OpenFile& open_file(WT_FILE_HANDLE* handle) {
  was_passed(handle);
  return *static_cast<OpenFile*>(handle);
}

WtFiles& files_of(WT_FILE_SYSTEM* files) {
  return *static_cast<WtFiles*>(files);
}

// After a failed sync, the state of the disk is unknown, and another sync may succeed without
// writing anything. So a failed sync ends the engine.
int sync_file(WtFiles& files, WT_SESSION* session, int number, const char* path) {
  if (::fdatasync(number) == 0) return 0;
  (void)files.failed(session, errno, "sync", path);
  return WT_PANIC;
}

// Makes it durable that `path` was added to its folder or removed from it.
int sync_folder_of(WtFiles& files, WT_SESSION* session, const char* path) {
  const std::string folder = std::filesystem::path(path).parent_path();
  const int number = ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (number < 0) return files.failed(session, errno, "open", folder.c_str());
  const int code = sync_file(files, session, number, folder.c_str());
  ::close(number);
  return code;
}

// The engine takes these bytes for written, so it cannot go on after a failure.
int flush_file(OpenFile& file, WT_SESSION* session) {
  const int error = file.files->attempt([&] { return file.content.flush(); });
  if (error == 0) return 0;
  (void)file.files->failed(session, error, "write", file.name);
  return WT_PANIC;
}

int close_file(WT_FILE_HANDLE* handle, WT_SESSION* session) {
  OpenFile& file = open_file(handle);
  int code = flush_file(file, session);
  file.files->closes(file.content);
  if (::close(file.number) != 0) code = file.files->failed(session, errno, "close", file.name);
  std::free(file.name);
  delete &file;
  return code;
}

int lock_file(WT_FILE_HANDLE* handle, WT_SESSION* session, bool lock) {
  OpenFile& file = open_file(handle);
  struct flock region {};
  region.l_type = lock ? F_WRLCK : F_UNLCK;
  region.l_whence = SEEK_SET;
  region.l_len = 1;
  if (::fcntl(file.number, F_SETLK, &region) == 0) return 0;
  return file.files->failed(session, errno, "lock", file.name);
}

int read_file(WT_FILE_HANDLE* handle, WT_SESSION* session, wt_off_t offset, size_t bytes,
              void* into) {
  [[maybe_unused]] const EnginesMemory ignored;
  OpenFile& file = open_file(handle);
  auto* to = static_cast<char*>(into);
  while (bytes > 0) {
    const ssize_t count =
        file.content.read(static_cast<uint64_t>(offset), {to, std::min(bytes, kTransferMax)});
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return file.files->unreadable(session, errno, "read", file.name);
    if (count == 0)
      return file.files->unreadable(session, WT_ERROR, "read beyond the end of", file.name);
    to += count;
    offset += count;
    bytes -= static_cast<size_t>(count);
  }
  return 0;
}

// If a whole checkpoint went to the disk at once, the syncs of the log would wait behind it. A
// failure is reported by the file's next sync.
void pass_to_disk_steadily(OpenFile& file, size_t bytes) {
  constexpr uint64_t kStepBytes = 2 << 20;
  if (file.written_bytes.fetch_add(bytes) % kStepBytes + bytes < kStepBytes) return;
  (void)::sync_file_range(file.number, 0, 0, SYNC_FILE_RANGE_WRITE);
}

int write_file(WT_FILE_HANDLE* handle, WT_SESSION* session, wt_off_t offset, size_t bytes,
               const void* from) {
  [[maybe_unused]] const EnginesMemory ignored;
  OpenFile& file = open_file(handle);
  const auto* next = static_cast<const char*>(from);
  while (bytes > 0) {
    const std::span piece(next, std::min(bytes, kTransferMax));
    ssize_t count = 0;
    bool was_full = false;
    // The owner first gets one chance to make room.
    const int error = file.files->attempt([&] {
      count = file.content.write(static_cast<uint64_t>(offset), piece);
      if (count < 0 && means_full_disk(errno) && std::exchange(was_full, true) && file.has_pages) {
        count = file.content.hold(static_cast<uint64_t>(offset), piece);
      }
      return count;
    });
    if (error != 0) return file.files->failed(session, error, "write", file.name);
    file.files->note_step();
    pass_to_disk_steadily(file, static_cast<size_t>(count));
    next += count;
    offset += count;
    bytes -= static_cast<size_t>(count);
  }
  return 0;
}

int size_of_file(WT_FILE_HANDLE* handle, WT_SESSION* session, wt_off_t* size) {
  OpenFile& file = open_file(handle);
  *size = file.content.size();
  return *size >= 0 ? 0 : file.files->failed(session, errno, "see the size of", file.name);
}

int sync_open_file(WT_FILE_HANDLE* handle, WT_SESSION* session) {
  OpenFile& file = open_file(handle);
  if (const int code = flush_file(file, session); code != 0) return code;
  return sync_file(*file.files, session, file.number, file.name);
}

int begin_to_sync_file(WT_FILE_HANDLE* handle, WT_SESSION* session) {
  OpenFile& file = open_file(handle);
  if (::sync_file_range(file.number, 0, 0, SYNC_FILE_RANGE_WRITE) == 0) return 0;
  return file.files->failed(session, errno, "begin to sync", file.name);
}

int truncate_file(WT_FILE_HANDLE* handle, WT_SESSION* session, wt_off_t size) {
  OpenFile& file = open_file(handle);
  const int error =
      file.files->attempt([&] { return file.content.truncate(static_cast<uint64_t>(size)); });
  return error == 0 ? 0 : file.files->failed(session, error, "truncate", file.name);
}

int flags_of(WT_FS_OPEN_FILE_TYPE type, uint32_t flags) {
  if (type == WT_FS_OPEN_FILE_TYPE_DIRECTORY) return O_RDONLY | O_CLOEXEC;
  int result = O_CLOEXEC | ((flags & WT_FS_OPEN_READONLY) != 0 ? O_RDONLY : O_RDWR);
  if ((flags & WT_FS_OPEN_CREATE) != 0) {
    result |= O_CREAT | ((flags & WT_FS_OPEN_EXCLUSIVE) != 0 ? O_EXCL : 0);
  }
  return result;
}

int open_named(WT_FILE_SYSTEM* system, WT_SESSION* session, const char* name,
               WT_FS_OPEN_FILE_TYPE type, uint32_t flags, WT_FILE_HANDLE** handle) {
  WtFiles& files = files_of(system);
  int number = -1;
  const int error =
      files.attempt([&] { return number = ::open(name, flags_of(type, flags), 0666); });
  if (error != 0) return files.failed(session, error, "open", name);
  constexpr uint32_t kDurablyMade = WT_FS_OPEN_CREATE | WT_FS_OPEN_DURABLE;
  if ((flags & kDurablyMade) == kDurablyMade) {
    if (const int code = sync_folder_of(files, session, name); code != 0) {
      ::close(number);
      return code;
    }
  }
  auto* file = new OpenFile(number);
  file->file_system = system;
  file->name = ::strdup(name);
  file->files = &files;
  file->has_pages = type == WT_FS_OPEN_FILE_TYPE_DATA;
  file->close = close_file;
  file->fh_lock = lock_file;
  file->fh_read = read_file;
  file->fh_size = size_of_file;
  file->fh_sync = sync_open_file;
  file->fh_sync_nowait = begin_to_sync_file;
  file->fh_truncate = truncate_file;
  file->fh_write = write_file;
  files.opened(file->content);
  will_pass(file);
  *handle = file;
  return 0;
}

int free_list(WT_FILE_SYSTEM*, WT_SESSION*, char** list, uint32_t count) {
  if (list == nullptr) return 0;
  for (uint32_t i = 0; i < count; ++i) std::free(list[i]);
  delete[] list;
  return 0;
}

int list_folder(WT_FILE_SYSTEM* system, WT_SESSION* session, const char* folder, const char* prefix,
                char*** list, uint32_t* count) {
  std::vector<char*> names;
  std::error_code error;
  std::filesystem::directory_iterator at(folder, error);
  for (; !error && at != std::filesystem::directory_iterator(); at.increment(error)) {
    const std::string name = at->path().filename();
    if (prefix == nullptr || name.starts_with(prefix)) names.push_back(::strdup(name.c_str()));
  }
  *count = static_cast<uint32_t>(names.size());
  *list = new char*[names.size()];
  std::ranges::copy(names, *list);
  if (!error) return 0;
  (void)free_list(system, session, std::exchange(*list, nullptr), std::exchange(*count, 0));
  return files_of(system).failed(session, error.value(), "list", folder);
}

int is_there(WT_FILE_SYSTEM* system, WT_SESSION* session, const char* name, bool* there) {
  struct stat info {};
  *there = ::stat(name, &info) == 0;
  if (*there || errno == ENOENT) return 0;
  return files_of(system).failed(session, errno, "look for", name);
}

int remove_named(WT_FILE_SYSTEM* system, WT_SESSION* session, const char* name, uint32_t flags) {
  WtFiles& files = files_of(system);
  if (::unlink(name) != 0) return files.failed(session, errno, "remove", name);
  return (flags & WT_FS_DURABLE) != 0 ? sync_folder_of(files, session, name) : 0;
}

// The engine never moves a file to another folder.
int rename_named(WT_FILE_SYSTEM* system, WT_SESSION* session, const char* from, const char* to,
                 uint32_t flags) {
  WtFiles& files = files_of(system);
  const int error = files.attempt([&] { return ::rename(from, to); });
  if (error != 0) return files.failed(session, error, "rename", from);
  return (flags & WT_FS_DURABLE) != 0 ? sync_folder_of(files, session, to) : 0;
}

int size_of_named(WT_FILE_SYSTEM* system, WT_SESSION* session, const char* name, wt_off_t* size) {
  struct stat info {};
  if (::stat(name, &info) != 0) {
    return files_of(system).failed(session, errno, "see the size of", name);
  }
  *size = info.st_size;
  return 0;
}

}  // namespace

WtFiles::WtFiles(DiskFull disk_full, const EngineWatch& watch)
    : WT_FILE_SYSTEM{}, disk_full_(std::move(disk_full)), watch_(watch) {
  fs_directory_list = list_folder;
  fs_directory_list_free = free_list;
  fs_exist = is_there;
  fs_open_file = open_named;
  fs_remove = remove_named;
  fs_rename = rename_named;
  fs_size = size_of_named;
}

WtFiles::Opening::Opening(WtFiles& files, FrozenFiles* frozen) {
  opening_files = &files;
  opening_frozen = frozen;
}

WtFiles::Opening::~Opening() {
  opening_files = nullptr;
}

// The engine has to be told which file contains kvorum_use_files: the program, or a shared library.
std::string WtFiles::engine_options() {
  static constexpr char kInThisFile = 0;
  Dl_info symbol{};
  link_map* file = nullptr;
  dladdr1(&kInThisFile, &symbol, reinterpret_cast<void**>(&file), RTLD_DL_LINKMAP);
  const bool is_library = file != nullptr && file->l_name[0] != '\0';
  return fmt::format(R"(,extensions=["{}"={{entry=kvorum_use_files,early_load=true}}])",
                     is_library ? file->l_name : "local");
}

int WtFiles::install(WT_CONNECTION* connection) {
  CHECK(opening_files != nullptr, "an engine is opened by WtConnection alone");
  opening_files->engine_ = connection->get_extension_api(connection);
  if (opening_frozen != nullptr) {
    opening_frozen->report_to(*opening_files);
    return connection->set_file_system(connection, opening_frozen, nullptr);
  }
  return connection->set_file_system(connection, opening_files, nullptr);
}

void WtFiles::opened(OverlaidFile& file) {
  const std::lock_guard alone(open_mutex_);
  open_.push_back(&file);
}

void WtFiles::closes(OverlaidFile& file) {
  const std::lock_guard alone(open_mutex_);
  std::erase(open_, &file);
}

int WtFiles::flush() {
  return attempt([this] {
    const std::lock_guard alone(open_mutex_);
    return std::ranges::all_of(open_, [](OverlaidFile* file) { return file->flush() == 0; }) ? 0
                                                                                             : -1;
  });
}

bool WtFiles::take_room_of_removed() {
  const std::lock_guard alone(open_mutex_);
  return std::ranges::any_of(open_, &OverlaidFile::give_room);
}

int WtFiles::unreadable(WT_SESSION* session, int error, std::string_view operation,
                        const char* path) {
  were_unreadable_.store(true);
  if (watch_.damaged) watch_.damaged(fmt::format("could not {} {}", operation, path));
  return failed(session, error, operation, path);
}

int WtFiles::failed(WT_SESSION* session, int error, std::string_view operation, const char* path) {
  const std::string text =
      fmt::format("could not {} {}: {}", operation, path, wiredtiger_strerror(error));
  (void)engine_->err_printf(engine_, session, "%s", text.c_str());
  return error;
}

}  // namespace kvorum::storage
