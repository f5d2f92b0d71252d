#include "storage/store/store_copy.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

#include "base/crc32c.h"
#include "storage/store/store_folder.h"

namespace kvorum::storage {

namespace {

Result<CopiedFile> copy_file(BackupSource& source, size_t file, const std::string& path,
                             const MayCopy& may_go_on) {
  constexpr size_t kChunk = size_t{1} << 20;
  // One long sync at the end could not be told from a disk that hangs.
  constexpr size_t kSyncedBytes = 32 * kChunk;
  Descriptor target(path, O_WRONLY | O_CREAT | O_EXCL);
  if (!target.ok()) return fail("could not make {}: {}", path, std::strerror(errno));
  std::vector<char> chunk(kChunk);
  CopiedFile copied{source.files()[file].name};
  for (uint64_t offset = 0;;) {
    if (Status may = may_go_on(); !may) return tl::unexpected(may.error());
    Result<size_t> got = source.read(file, offset, chunk);
    if (!got) return tl::unexpected(got.error());
    if (*got == 0) break;
    for (size_t done = 0; done < *got;) {
      ssize_t written = ::write(target.number(), chunk.data() + done, *got - done);
      if (written < 0 && errno == EINTR) continue;
      if (written < 0) return fail("could not write {}: {}", path, std::strerror(errno));
      done += static_cast<size_t>(written);
    }
    offset += *got;
    if (offset % kSyncedBytes == 0 && ::fdatasync(target.number()) != 0) {
      return fail("could not sync {}: {}", path, std::strerror(errno));
    }
    copied.bytes += *got;
    copied.checksum = crc32c({chunk.data(), *got}, copied.checksum);
  }
  if (::fsync(target.number()) != 0) {
    return fail("could not sync {}: {}", path, std::strerror(errno));
  }
  return copied;
}

Result<std::vector<CopiedFile>> copy_files(BackupSource& source, const std::string& to,
                                           const MayCopy& may_go_on) {
  std::vector<CopiedFile> copies;
  for (size_t file = 0; file < source.files().size(); ++file) {
    const std::string path = std::filesystem::path(to) / source.files()[file].name;
    Result<CopiedFile> copied = copy_file(source, file, path, may_go_on);
    if (!copied) return tl::unexpected(copied.error());
    copies.push_back(std::move(*copied));
  }
  for (const std::string& folder : {to, parent_folder(to)}) {
    if (Status synced = sync_path(folder); !synced) return tl::unexpected(synced.error());
  }
  return copies;
}

}  // namespace

Result<std::vector<CopiedFile>> copy_backup(BackupSource& source, const std::string& to,
                                            const MayCopy& may_go_on) {
  if (Status made = make_folder(to); !made) return tl::unexpected(made.error());
  auto present = names_in(to);
  if (!present) return tl::unexpected(present.error());
  if (!present->empty()) return fail("the folder {} is not empty", to);
  Result<std::vector<CopiedFile>> copies = copy_files(source, to, may_go_on);
  if (copies) return copies;
  // A partial backup is useless, and may have used up the disk's last free space.
  for (const BackupSource::File& file : source.files()) {
    std::error_code ignored;
    std::filesystem::remove(std::filesystem::path(to) / file.name, ignored);
  }
  return copies;
}

}  // namespace kvorum::storage
