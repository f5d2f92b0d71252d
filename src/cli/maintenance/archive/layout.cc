#include "cli/maintenance/archive/layout.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/checked_lines.h"
#include "base/parse_number.h"
#include "base/replace_file.h"
#include "base/time_text.h"
#include "config/read_file.h"
#include "storage/store/store_folder.h"

namespace kvorum::maintenance::archive {
namespace {

constexpr std::string_view kHeadFormat = "1";
constexpr std::string_view kStrandPrefix = "strand-";
constexpr std::string_view kLogSuffix = ".log";

bool parse_strand_name(std::string_view name, Strand& strand) {
  if (!name.starts_with(kStrandPrefix)) return false;
  name.remove_prefix(kStrandPrefix.size());
  const size_t dash = name.find('-');
  if (dash == std::string_view::npos) return false;
  strand.cluster = name.substr(dash + 1);
  return parse_number(name.substr(0, dash), strand.number);
}

bool is_strand_name(const std::string& name) {
  Strand ignored;
  return parse_strand_name(name, ignored);
}

bool is_strand(const fs::path& folder) {
  std::error_code error;
  return is_strand_name(folder.filename()) || fs::is_regular_file(folder / "head", error);
}

// Also sets `cluster`, because a copy of a strand may have any name.
Result<Head> read_head(const fs::path& strand, std::string& cluster) {
  const std::string path = strand / "head";
  const auto text = config::read_file(path);
  if (!text) return tl::unexpected(text.error());
  const std::optional<std::string_view> lines = without_checksum(*text);
  if (!lines) return fail("{} is damaged", path);
  NamedValues values = named_values(*lines);
  if (values["format"] != kHeadFormat) {
    return fail("{} has format '{}': use the version that wrote it", path, values["format"]);
  }
  Head head;
  uint64_t term = 0;
  uint64_t index = 0;
  if (!parse_number(values["term"], term) || !parse_number(values["index"], index) ||
      !parse_number(values["time_ms"], head.time) ||
      !parse_number(values["revision"], head.revision) ||
      !parse_number(values["file"], head.file) || !parse_number(values["bytes"], head.bytes) ||
      !parse_number(values["last_header"], head.last_header)) {
    return fail("{} is damaged", path);
  }
  head.last = {raft::Term(term), raft::Index(index)};
  cluster = values["cluster"];
  return head;
}

void add_base(Strand& strand, const fs::path& folder) {
  Result<replica::Backup> backup = replica::read_backup(folder);
  if (backup && backup->cluster != strand.cluster) {
    backup = fail("{} is a backup of another cluster", folder.string());
  }
  if (!backup) return strand.unreadable_bases.push_back({folder, backup.error()});
  strand.bases.push_back({folder, std::move(*backup)});
}

}  // namespace

bool lacks_newest_base(const Strand& strand) {
  if (!strand.copied || strand.copied->partial_bases.empty()) return false;
  return strand.bases.empty() || strand.bases.back().folder < strand.copied->partial_bases.back();
}

bool is_archive(const fs::path& folder) {
  const auto names = storage::names_in(folder);
  const auto is_ours = [](const std::string& name) {
    return name == kLockName || is_strand_name(name);
  };
  return names && (is_strand(folder) || std::ranges::any_of(*names, is_ours));
}

Result<Strand> read_strand(const fs::path& folder) {
  Strand strand;
  strand.folder = folder;
  parse_strand_name(folder.filename().string(), strand);
  // Read first: an archiver may be adding files.
  strand.head = read_head(folder, strand.cluster);
  const auto names = storage::names_in(folder);
  if (!names) return tl::unexpected(names.error());
  for (const std::string_view name : *names) {
    if (name.starts_with("base-")) add_base(strand, folder / name);
    if (!name.ends_with(kLogSuffix)) continue;
    const auto file = parse_number<uint64_t>(name.substr(0, name.size() - kLogSuffix.size()));
    if (file) strand.files.push_back(*file);
  }
  std::ranges::sort(strand.files);
  std::ranges::sort(strand.bases, {}, [](const Base& base) {
    return std::pair(base.backup.last.index, base.backup.taken_ms);
  });
  return strand;
}

Result<std::vector<Strand>> read_strands(const fs::path& folder) {
  auto names = storage::names_in(folder);
  if (!names) return tl::unexpected(names.error());
  std::vector<fs::path> folders;
  for (const std::string& name : *names) {
    if (is_strand_name(name)) folders.push_back(folder / name);
  }
  if (folders.empty() && is_strand(folder)) folders.push_back(folder);
  std::vector<Strand> strands;
  for (const fs::path& each : folders) {
    Result<Strand> strand = read_strand(each);
    if (!strand) return tl::unexpected(strand.error());
    strands.push_back(std::move(*strand));
  }
  std::ranges::sort(strands, {}, &Strand::number);
  return strands;
}

Result<Strand> create_strand(const fs::path& archive, const std::string& cluster,
                             const Head& head) {
  const auto strands = read_strands(archive);
  if (!strands) return tl::unexpected(strands.error());
  const uint64_t number = strands->empty() ? 1 : strands->back().number + 1;
  const fs::path folder = archive / fmt::format("{}{:04}-{}", kStrandPrefix, number, cluster);
  const fs::path unfinished = archive / kUnfinishedName;
  Status made = storage::make_folder(unfinished);
  if (made) made = write_head(unfinished, cluster, head);
  if (made) made = publish_folder(unfinished, folder);
  if (!made) return tl::unexpected(made.error());
  return read_strand(folder);
}

Status write_head(const fs::path& strand, const std::string& cluster, const Head& head) {
  return replace_file(
      strand / "head",
      with_checksum(fmt::format(
          "format {}\ncluster {}\nterm {}\nindex {}\ntime_ms {}\nrevision {}\nfile {}\nbytes {}\n"
          "last_header {}\n",
          kHeadFormat, cluster, head.last.term, head.last.index, head.time, head.revision,
          head.file, head.bytes, head.last_header)));
}

fs::path log_path(const fs::path& strand, uint64_t file) {
  return strand / fmt::format("{:020}{}", file, kLogSuffix);
}

fs::path base_path(const fs::path& strand, UnixMillis time) {
  std::string name = "base-" + time_text(time);
  std::erase(name, ':');
  return strand / name;
}

Status publish_folder(const fs::path& from, const fs::path& to) {
  std::error_code error;
  fs::rename(from, to, error);
  if (error) return fail("can't rename {} to {}: {}", from.string(), to.string(), error.message());
  return storage::sync_path(to.parent_path());
}

Status remove_folder(const fs::path& folder) {
  const fs::path removed = folder.parent_path() / kRemovedName;
  std::error_code error;
  fs::remove_all(removed, error);
  if (Status renamed = publish_folder(folder, removed); !renamed) return renamed;
  fs::remove_all(removed, error);
  if (error) return fail("can't remove {}: {}", removed.string(), error.message());
  return ok();
}

void remove_leftovers(const fs::path& folder) {
  const bool in_strand = is_strand_name(folder.filename());
  for (const std::string& name : storage::names_in(folder).value_or(std::vector<std::string>())) {
    std::error_code ignored;
    if (is_strand_name(name)) {
      remove_leftovers(folder / name);
    } else if (name == kUnfinishedName || name == kRemovedName ||
               (in_strand && name.starts_with("head."))) {
      fs::remove_all(folder / name, ignored);
    }
  }
}

}  // namespace kvorum::maintenance::archive
