#include "cli/maintenance/verify.h"

#include <sys/file.h>

#include "base/crc32c.h"
#include "node/folder/plain_file.h"
#include "storage/store/read_only_files.h"
#include "storage/store/store_folder.h"

namespace kvorum::maintenance {

namespace fs = std::filesystem;

Result<net::Fd> lock_out_nodes(const fs::path& folder) {
  std::error_code error;
  for (const fs::path& data : {folder, fs::absolute(folder, error).parent_path(), folder / ".."}) {
    if (!fs::exists(data / "LOCK", error)) continue;
    Result<net::Fd> lock = server::open_plain_file(data / "LOCK", O_RDONLY);
    if (!lock || ::flock(lock->get(), LOCK_SH | LOCK_NB) == 0) return lock;
    return fail("{} is in use: stop the node, or check a backup of it", folder.string());
  }
  return net::Fd();
}

Status require_readable(const fs::path& folder) {
  if (auto names = storage::names_in(folder); !names) return tl::unexpected(names.error());
  for (const fs::path& part : {folder, folder / "wal", folder / "store"}) {
    for (const std::string& name : storage::names_in(part).value_or(std::vector<std::string>())) {
      const std::string path = part / name;
      if (name == "lost+found" || ::access(path.c_str(), R_OK) == 0 || errno != EACCES) continue;
      return fail("no permission to read {}: run this as the node's user", path);
    }
  }
  return ok();
}

Status compare_with_manifest(const std::string& folder, const storage::CopiedFile& expected,
                             const std::stop_token& stop) {
  constexpr size_t kChunkBytes = 1 << 20;
  const std::string path = fmt::format("{}/{}", folder, expected.name);
  const auto files = storage::make_read_only_file_system();
  const auto file = files->open(path, storage::FileSystem::Mode::kOpenExisting);
  if (!file) return fail("{}", file.error().message);
  storage::CopiedFile found;
  while (true) {
    if (stop.stop_requested()) return fail("{} was not read to its end", path);
    const auto chunk = (*file)->read(found.bytes, kChunkBytes);
    if (!chunk) return fail("{}", chunk.error().message);
    if (chunk->empty()) break;
    found.bytes += chunk->size();
    found.checksum = crc32c(*chunk, found.checksum);
  }
  if (found.bytes == expected.bytes && found.checksum == expected.checksum) return ok();
  return fail("{} has changed since the backup was taken", path);
}

VerifiedStore verify_store(const std::string& folder) {
  // Enough for several of the largest values.
  constexpr uint64_t kCacheBytes = 256 << 20;
  return storage::FrozenStore::open_verified(folder, kCacheBytes);
}

VerifiedStore verify_backup(const replica::Backup& backup) {
  if (!backup.has_manifest) return verify_store(backup.store);
  for (const storage::CopiedFile& file : backup.files) {
    const Status same = compare_with_manifest(backup.store, file);
    if (!same) return fail("{}: use another backup", same.error().message);
  }
  return verify_store(backup.store);
}

}  // namespace kvorum::maintenance
