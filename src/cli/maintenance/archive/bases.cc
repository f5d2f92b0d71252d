#include "cli/maintenance/archive/bases.h"

#include <algorithm>
#include <utility>

#include "base/crc32c.h"
#include "cli/maintenance/etcd_contents.h"
#include "cli/maintenance/verify.h"
#include "cli/printing.h"
#include "storage/store/store_folder.h"
#include "storage/wal/wal_scan.h"

namespace kvorum::maintenance::archive {
namespace {

// A base backup leaves at least this much for the log.
constexpr uint64_t kRoomForLog = 64 << 20;

Status download_files(NodeLink& node, OpenBase& base, const NodeLink::Patient& patient) {
  const std::string& folder = base.backup.store;
  uint64_t needed = kRoomForLog;
  for (const storage::CopiedFile& file : base.backup.files) needed += file.bytes;
  if (storage::free_store_bytes(folder) < needed) {
    return fail("the archive's disk has less than {} MiB free: make room, or lower --keep",
                needed >> 20);
  }
  const auto files = storage::make_posix_file_system();
  for (size_t number = 0; number < base.backup.files.size(); ++number) {
    storage::CopiedFile& file = base.backup.files[number];
    const auto copy = files->open(folder + "/" + file.name, storage::FileSystem::Mode::kCreateNew);
    if (!copy) return storage::wal::as_error(copy.error());
    for (uint64_t offset = 0; offset < file.bytes;) {
      if (!patient()) return fail("the copy from {} was given up", node.address());
      const Result<std::string> bytes = node.read_base(base.handle, number, offset, patient);
      if (!bytes) return tl::unexpected(bytes.error());
      const storage::IoStatus written = (*copy)->write(offset, *bytes);
      if (!written) return storage::wal::as_error(written.error());
      file.checksum = crc32c(*bytes, file.checksum);
      offset += bytes->size();
    }
  }
  return ok();
}

Result<Base> fill_base(NodeLink& node, const Strand& strand, const fs::path& folder,
                       const NodeLink::Patient& patient) {
  if (!strand.head) return tl::unexpected(strand.head.error());
  // Only a checkpoint from here on is continued by the log.
  const uint64_t first = strand.files.empty() ? strand.head->file : strand.files.front();
  for (const fs::path& place : {folder, folder / "store"}) {
    // Not with its parents: the archive may have been unmounted.
    std::error_code error;
    fs::create_directory(place, strand.folder, error);
    if (error) return fail("can't create {}: {}", place.string(), error.message());
  }
  Result<OpenBase> open = node.open_base(strand.cluster, raft::Index(first - 1), patient);
  if (!open) return tl::unexpected(open.error());
  replica::Backup& backup = open->backup;
  backup.store = folder / "store";
  Status done = download_files(node, *open, patient);
  node.close_base(open->handle);
  if (done) done = storage::sync_store_files(backup.store);
  if (done) done = replica::write_manifest(folder, backup);
  std::string etcd_state;
  const auto describe = [&](const auto& store) { etcd_state = and_etcd_state(store->view()); };
  if (done) done = verify_backup(backup).map(describe);
  const fs::path name = base_path(strand.folder, backup.taken_ms);
  if (done) done = publish_folder(folder, name);
  if (!done) return tl::unexpected(done.error());
  return Base{name, std::move(backup), std::move(etcd_state)};
}

Status remove_and_tell(const fs::path& folder) {
  Status removed = remove_folder(folder);
  if (removed) (void)cli::print_line("removed " + folder.string());
  return removed;
}

// Removes the files whose entries are all in the oldest base backup.
Status remove_old_log(const Strand& strand, const Base& oldest) {
  if (!strand.head) return ok();
  const uint64_t needed = std::min(oldest.backup.last.index.value() + 1, strand.head->file);
  for (size_t i = 0; i + 1 < strand.files.size() && strand.files[i + 1] <= needed; ++i) {
    const fs::path path = log_path(strand.folder, strand.files[i]);
    std::error_code error;
    fs::remove(path, error);
    if (error) return fail("can't remove {}: {}", path.string(), error.message());
  }
  return ok();
}

// How many of the oldest base backups are not needed.
uint64_t surplus_of(const std::vector<Strand>& strands, const fs::path& verified,
                    const std::set<fs::path>& damaged, uint64_t keep, cli::Millis spacing) {
  std::vector<const Base*> bases;
  size_t before_verified = 0;
  for (const Strand& strand : strands) {
    for (const Base& base : strand.bases) {
      if (base.folder == verified) before_verified = bases.size();
      bases.push_back(&base);
    }
  }
  for (UnixMillis counted = UINT64_MAX; keep > 0 && !bases.empty(); bases.pop_back()) {
    const Base* base = bases.back();
    if (damaged.contains(base->folder)) continue;
    const UnixMillis time = base->backup.taken_ms;
    if (time <= counted && counted - time < static_cast<UnixMillis>(spacing.count())) continue;
    counted = time;
    --keep;
  }
  return std::min(bases.size(), before_verified);
}

}  // namespace

Result<Base> take_base(NodeLink& node, const fs::path& strand, const NodeLink::Patient& patient) {
  const Result<Strand> found = read_strand(strand);
  if (!found) return tl::unexpected(found.error());
  const fs::path folder = strand / kUnfinishedName;
  Result<Base> base = fill_base(node, *found, folder, patient);
  std::error_code ignored;
  if (!base) fs::remove_all(folder, ignored);
  return base;
}

Status remove_old_bases(const fs::path& verified, const std::set<fs::path>& damaged, uint64_t keep,
                        cli::Millis spacing) {
  if (keep == 0) return ok();
  const fs::path current = verified.parent_path();
  auto strands = read_strands(current.parent_path());
  if (!strands) return tl::unexpected(strands.error());
  const auto own = std::ranges::find(*strands, current, &Strand::folder);
  if (own == strands->end()) return fail("{} is gone", current.string());
  const std::string cluster = own->cluster;
  std::erase_if(*strands, [&cluster](const Strand& strand) { return strand.cluster != cluster; });
  uint64_t count = surplus_of(*strands, verified, damaged, keep, spacing);
  for (const Strand& strand : *strands) {
    const size_t surplus = std::min<uint64_t>(count, strand.bases.size());
    count -= surplus;
    // A backup that can't be read now may still be good, and need the log.
    const bool trims = strand.unreadable_bases.empty();
    Status removed = ok();
    if (surplus == strand.bases.size() && trims && strand.folder != current) {
      removed = remove_and_tell(strand.folder);
    } else {
      for (size_t i = 0; i < surplus && removed; ++i) {
        removed = remove_and_tell(strand.bases[i].folder);
      }
      if (removed && trims && surplus < strand.bases.size()) {
        removed = remove_old_log(strand, strand.bases[surplus]);
      }
    }
    if (!removed) return removed;
  }
  return ok();
}

}  // namespace kvorum::maintenance::archive
