#include "cli/maintenance/verify.h"

#include "base/crc32c.h"
#include "storage/store/read_only_files.h"

namespace kvorum::maintenance {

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
