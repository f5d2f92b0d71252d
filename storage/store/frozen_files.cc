#include "storage/store/frozen_files.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "storage/store/file_parts.h"
#include "storage/store/read_only_files.h"
#include "storage/store/store_folder.h"
#include "storage/store/wt_files.h"
#include "storage/store/wt_memory.h"

namespace kvorum::storage {

struct FrozenFiles::Content {
  bool read(uint64_t offset, std::span<char> into) const {
    std::ranges::fill(into, '\0');
    if (offset < original_bytes) {
      const size_t count = std::min<uint64_t>(into.size(), original_bytes - offset);
      if (!original(offset, into.first(count))) return false;
    }
    writes.lay_over(offset, into);
    return true;
  }

  void truncate(uint64_t size) {
    bytes = size;
    original_bytes = std::min(original_bytes, size);
    writes.forget(size, UINT64_MAX);
  }

  Read original;
  uint64_t original_bytes = 0;
  uint64_t bytes = 0;
  FileParts writes;
};

struct FrozenFiles::Handle : WT_FILE_HANDLE {
  std::string path;
  std::shared_ptr<Content> content;
};

// What the engine calls. Each call holds the mutex through an object of this type.
struct FrozenFiles::Calls : EnginesMemory {
  explicit Calls(WT_FILE_SYSTEM* system) : self(*static_cast<FrozenFiles*>(system)) {}
  explicit Calls(WT_FILE_HANDLE* handle) : self(*static_cast<FrozenFiles*>(handle->file_system)) {}

  FrozenFiles& self;
  const std::lock_guard<std::mutex> lock{self.mutex_};

  static std::string name_of(std::string_view path) {
    return std::string(path.substr(path.rfind('/') + 1));
  }
  static Content& content_of(WT_FILE_HANDLE* handle) {
    return *static_cast<Handle*>(handle)->content;
  }

  static int close(WT_FILE_HANDLE* handle, WT_SESSION*) {
    const Calls call(handle);
    delete static_cast<Handle*>(handle);
    return 0;
  }

  static int read(WT_FILE_HANDLE* handle, WT_SESSION* session, wt_off_t offset, size_t bytes,
                  void* into) {
    const Calls call(handle);
    const Content& content = content_of(handle);
    const auto at = static_cast<uint64_t>(offset);
    if (at > content.bytes || bytes > content.bytes - at) {
      return call.self.reporter_->unreadable(session, WT_ERROR, "read beyond the end of",
                                             handle->name);
    }
    if (content.read(at, {static_cast<char*>(into), bytes})) return 0;
    return call.self.reporter_->unreadable(session, EIO, "read", handle->name);
  }

  static int write(WT_FILE_HANDLE* handle, WT_SESSION*, wt_off_t offset, size_t bytes,
                   const void* from) {
    const Calls call(handle);
    Content& content = content_of(handle);
    const auto at = static_cast<uint64_t>(offset);
    content.writes.put(at, std::string(static_cast<const char*>(from), bytes));
    content.bytes = std::max(content.bytes, at + bytes);
    return 0;
  }

  static int size(WT_FILE_HANDLE* handle, WT_SESSION*, wt_off_t* bytes) {
    const Calls call(handle);
    *bytes = static_cast<wt_off_t>(content_of(handle).bytes);
    return 0;
  }

  static int truncate(WT_FILE_HANDLE* handle, WT_SESSION*, wt_off_t bytes) {
    const Calls call(handle);
    content_of(handle).truncate(static_cast<uint64_t>(bytes));
    return 0;
  }

  static int open(WT_FILE_SYSTEM* system, WT_SESSION* session, const char* path,
                  WT_FS_OPEN_FILE_TYPE, uint32_t flags, WT_FILE_HANDLE** opened) {
    const Calls call(system);
    const std::string name = name_of(path);
    if (!call.self.files_.contains(name)) {
      if ((flags & WT_FS_OPEN_CREATE) == 0) {
        return call.self.reporter_->failed(session, ENOENT, "open", path);
      }
      call.self.add(name, 0, {});
    }
    auto* handle = new Handle{{}, path, call.self.files_.at(name)};
    handle->file_system = system;
    handle->name = handle->path.data();
    handle->close = close;
    handle->fh_lock = [](WT_FILE_HANDLE*, WT_SESSION*, bool) { return 0; };
    handle->fh_read = read;
    handle->fh_size = size;
    handle->fh_sync = [](WT_FILE_HANDLE*, WT_SESSION*) { return 0; };
    handle->fh_truncate = truncate;
    handle->fh_write = write;
    *opened = handle;
    return 0;
  }

  static int list(WT_FILE_SYSTEM* system, WT_SESSION*, const char*, const char* prefix,
                  char*** names, uint32_t* count) {
    const Calls call(system);
    *names = new char*[call.self.files_.size()];
    *count = 0;
    for (const auto& [name, content] : call.self.files_) {
      if (prefix == nullptr || name.starts_with(prefix)) {
        (*names)[(*count)++] = ::strdup(name.c_str());
      }
    }
    return 0;
  }

  static int free_names(WT_FILE_SYSTEM*, WT_SESSION*, char** names, uint32_t count) {
    for (uint32_t i = 0; i < count; ++i) std::free(names[i]);
    delete[] names;
    return 0;
  }

  static int exists(WT_FILE_SYSTEM* system, WT_SESSION*, const char* path, bool* found) {
    const Calls call(system);
    *found = call.self.files_.contains(name_of(path));
    return 0;
  }

  static int remove(WT_FILE_SYSTEM* system, WT_SESSION*, const char* path, uint32_t) {
    const Calls call(system);
    return call.self.files_.erase(name_of(path)) > 0 ? 0 : ENOENT;
  }

  static int rename(WT_FILE_SYSTEM* system, WT_SESSION*, const char* from, const char* to,
                    uint32_t) {
    const Calls call(system);
    const auto file = call.self.files_.extract(name_of(from));
    if (file.empty()) return ENOENT;
    call.self.files_[name_of(to)] = file.mapped();
    return 0;
  }

  static int size_by_name(WT_FILE_SYSTEM* system, WT_SESSION*, const char* path, wt_off_t* bytes) {
    const Calls call(system);
    const auto file = call.self.files_.find(name_of(path));
    if (file == call.self.files_.end()) return ENOENT;
    *bytes = static_cast<wt_off_t>(file->second->bytes);
    return 0;
  }
};

FrozenFiles::FrozenFiles() : WT_FILE_SYSTEM{} {
  fs_directory_list = Calls::list;
  fs_directory_list_free = Calls::free_names;
  fs_exist = Calls::exists;
  fs_open_file = Calls::open;
  fs_remove = Calls::remove;
  fs_rename = Calls::rename;
  fs_size = Calls::size_by_name;
}

void FrozenFiles::add(const std::string& name, uint64_t bytes, Read read) {
  files_[name] = std::make_shared<Content>(Content{std::move(read), bytes, bytes, {}});
}

Status FrozenFiles::add_folder(const std::string& folder) {
  const auto names = names_in(folder);
  if (!names) return tl::unexpected(names.error());
  const auto disk = make_read_only_file_system();
  for (const std::string& name : *names) {
    if (name == kBackupRecord && has_stale_backup_record(folder)) continue;
    auto opened = disk->open(fmt::format("{}/{}", folder, name), FileSystem::Mode::kOpenExisting);
    if (!opened) return fail("{}", opened.error().message);
    const std::shared_ptr<File> file = std::move(*opened);
    const auto bytes = file->size();
    if (!bytes) return fail("{}", bytes.error().message);
    add(name, *bytes, [file](uint64_t offset, std::span<char> into) {
      const auto read = file->read(offset, into.size());
      return read && read->copy(into.data(), into.size()) == into.size();
    });
  }
  return ok();
}

Result<std::unique_ptr<WtConnection>> FrozenFiles::connect(StoreOptions options,
                                                           Presence presence) {
  options.readers_max = 1;
  return open_tables(options, presence, this);
}

}  // namespace kvorum::storage
