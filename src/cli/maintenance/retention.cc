#include "cli/maintenance/retention.h"

#include <sys/file.h>

#include <map>
#include <optional>

#include "base/checked_lines.h"
#include "base/parse_number.h"
#include "base/replace_file.h"
#include "cli/printing.h"
#include "config/read_file.h"
#include "net/fd.h"
#include "replica/backup.h"
#include "storage/store/store_folder.h"

namespace kvorum::maintenance {
namespace {

namespace fs = std::filesystem;

constexpr const char* kReceipt = "receipt";

std::string receipt_text(const fs::path& folder, const Series& series, uint64_t number) {
  return with_checksum(fmt::format("name {}\nseries {}\ncluster {}\nnumber {}\n",
                                   folder.filename().string(), series.name, series.cluster,
                                   number));
}

std::optional<uint64_t> number_in_series(const fs::path& folder, const Series& series) {
  std::error_code error;
  if (fs::is_symlink(folder, error) || fs::is_symlink(folder / "store", error)) return std::nullopt;
  const auto text = config::read_file(folder / kReceipt);
  if (!text) return std::nullopt;
  const auto number = parse_number<uint64_t>(named_values(*text)["number"]);
  return number && *text == receipt_text(folder, series, *number) ? number : std::nullopt;
}

// Files that somebody else has added stay. The receipt is the last file to go, so the next run
// continues an interrupted removal.
Status remove_backup(const fs::path& folder) {
  std::vector<fs::path> paths;
  if (const Result<replica::Backup> backup = replica::read_backup(folder)) {
    for (const auto& file : backup->files) paths.push_back(folder / "store" / file.name);
    paths.insert(paths.end(), {folder / "store", folder / "manifest"});
  }
  paths.insert(paths.end(), {folder / kReceipt, folder});
  std::error_code error;
  for (const fs::path& path : paths) {
    fs::remove(path, error);
    if (error && error != std::errc::directory_not_empty) {
      return fail("can't remove {}: {}", path.string(), error.message());
    }
  }
  return cli::print_line(
      fmt::format("removed {}{}", folder.string(), error ? ", except for unknown files" : ""));
}

}  // namespace

Status add_to_series(const fs::path& folder, const Series& series, uint64_t keep) {
  const fs::path root = folder.parent_path();
  // Two processes must not remove each other's newest backup.
  const storage::Descriptor lock(root / ".retention.lock", O_RDWR | O_CREAT | O_NOFOLLOW);
  if (!lock.ok() || ::flock(lock.number(), LOCK_EX) != 0) {
    return fail("can't lock {}/.retention.lock: {}", root.string(), net::errno_text(errno));
  }
  const auto names = storage::names_in(root);
  if (!names) return tl::unexpected(names.error());
  std::multimap<uint64_t, fs::path> older;
  for (const std::string& name : *names) {
    if (const auto number = number_in_series(root / name, series))
      older.emplace(*number, root / name);
  }
  const uint64_t number = older.empty() ? 1 : older.rbegin()->first + 1;
  Status status = replace_file(folder / kReceipt, receipt_text(folder, series, number));
  if (!status) return status;
  for (; keep != 0 && older.size() >= keep; older.erase(older.begin())) {
    if (Status removed = remove_backup(older.begin()->second); !removed) status = removed;
  }
  return status;
}

}  // namespace kvorum::maintenance
