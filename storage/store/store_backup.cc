#include "storage/store/store_backup.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>

#include "base/check.h"
#include "storage/store/store_tables.h"

namespace kvorum::storage {

Result<std::unique_ptr<BackupSource>> StoreBackup::open(WtConnection& connection,
                                                        const std::string& folder,
                                                        std::atomic<bool>& held) {
  auto backup = std::unique_ptr<StoreBackup>(new StoreBackup(connection, held));
  if (Status listed = backup->list(folder); !listed) return tl::unexpected(listed.error());
  if (Status opened = backup->open_files(folder); !opened) return tl::unexpected(opened.error());
  // The record is read through its descriptor. Without its name, a crash leaves a folder that older
  // versions and the engine's own tools also open at the last checkpoint.
  if (Status gone = remove_backup_record(folder); !gone) return tl::unexpected(gone.error());
  auto state = read_checkpointed_state(connection, folder);
  if (!state) return tl::unexpected(state.error());
  backup->state_ = std::move(*state);
  return backup;
}

Status StoreBackup::list(const std::string& folder) {
  WT_SESSION* engine = session_.get();
  WT_CURSOR* cursor = nullptr;  // lives as long as the session
  int code = engine->open_cursor(engine, "backup:", nullptr, nullptr, &cursor);
  if (code == WT_PANIC) wt_fatal(code, "begin a backup");
  if (code != 0) return fail("could not begin a backup of {}: {}", folder, wt_error(code));
  while ((code = cursor->next(cursor)) == 0) {
    const char* name = nullptr;
    wt_check(cursor->get_key(cursor, &name), "list the files of a backup");
    files_.push_back({name, 0});
  }
  if (code != WT_NOTFOUND) wt_fatal(code, "list the files of a backup");
  // The record of the files comes last, because open() refuses a copy without it.
  std::stable_partition(files_.begin(), files_.end(),
                        [](const File& file) { return file.name != kBackupRecord; });
  return ok();
}

Status StoreBackup::open_files(const std::string& folder) {
  for (File& file : files_) {
    const std::string path = std::filesystem::path(folder) / file.name;
    auto opened = std::make_unique<Descriptor>(path, O_RDONLY);
    struct stat info {};
    if (!opened->ok() || ::fstat(opened->number(), &info) != 0) {
      return fail("could not open {}: {}", path, std::strerror(errno));
    }
    // The file may grow later, but the checkpoint only needs what is there now.
    file.bytes = static_cast<uint64_t>(info.st_size);
    descriptors_.push_back(std::move(opened));
  }
  return ok();
}

Result<size_t> StoreBackup::read(size_t file, uint64_t offset, std::span<char> into) {
  CHECK(file < files_.size());
  if (offset >= files_[file].bytes) return 0;
  const size_t wanted = std::min<uint64_t>(into.size(), files_[file].bytes - offset);
  for (size_t done = 0; done < wanted;) {
    ssize_t count = ::pread(descriptors_[file]->number(), into.data() + done, wanted - done,
                            static_cast<off_t>(offset + done));
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return fail("could not read {}: {}", files_[file].name, std::strerror(errno));
    if (count == 0) return fail("could not read {}: it became shorter", files_[file].name);
    done += static_cast<size_t>(count);
  }
  return wanted;
}

}  // namespace kvorum::storage
