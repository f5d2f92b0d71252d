#include "replica/backup.h"

#include <cerrno>
#include <climits>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <optional>
#include <sstream>

#include "base/checked_lines.h"
#include "base/crc32c.h"
#include "base/parse_number.h"
#include "base/plain_name.h"
#include "base/replace_file.h"
#include "storage/store/store_folder.h"
#include "storage/store/store_scrub.h"

namespace kvorum::replica {

namespace {

namespace fs = std::filesystem;
using File = storage::CopiedFile;

constexpr std::string_view kFormat = "1";
constexpr const char* kManifest = "manifest";
constexpr const char* kStore = "store";

// Parses a line "file …". Returns nothing if it is malformed, or names something outside the
// folder.
std::optional<File> parse_file(const std::string& line) {
  std::istringstream words(line);
  std::string word;
  File file;
  words >> word >> std::hex >> file.checksum >> std::dec >> file.bytes >> file.name;
  const bool plain = file.name.find('/') == std::string::npos && !file.name.starts_with('.');
  if (words.fail() || file.name.empty() || !plain) return std::nullopt;
  return file;
}

std::optional<Backup> parse_manifest_lines(std::string_view lines) {
  const NamedValues values = named_values(lines);
  auto number = [&values](std::string_view name, uint64_t& into) {
    const auto value = values.find(name);
    return value != values.end() && parse_number(value->second, into);
  };
  Backup backup;
  uint64_t term = 0;
  uint64_t index = 0;
  if (!number("taken_ms", backup.taken_ms) || !number("term", term) || !number("index", index) ||
      !number("revision", backup.revision) || !number("keys", backup.keys) ||
      !values.contains("cluster")) {
    return std::nullopt;
  }
  backup.cluster = values.at("cluster");
  backup.last = {raft::Term(term), raft::Index(index)};
  if (values.contains("stale")) backup.stale = values.at("stale") != "no";
  std::istringstream each{std::string(lines)};
  for (std::string line; std::getline(each, line);) {
    if (!line.starts_with("file ")) continue;
    std::optional<File> file = parse_file(line);
    if (!file) return std::nullopt;
    backup.files.push_back(std::move(*file));
  }
  return backup;
}

// Reads the size and checksum that a file has now.
Result<File> examine(const std::string& path) {
  std::ifstream input(path, std::ios::binary);
  std::vector<char> chunk(size_t{1} << 20);
  File file;
  while (input) {
    input.read(chunk.data(), static_cast<std::streamsize>(chunk.size()));
    const auto got = static_cast<size_t>(input.gcount());
    file.checksum = crc32c({chunk.data(), got}, file.checksum);
    file.bytes += got;
  }
  if (!input.eof()) return fail("can't read {}: {}", path, std::strerror(errno));
  return file;
}

Result<Backup> read_old_backup(const std::string& folder) {
  const Result<std::vector<std::string>> names = storage::names_in(folder);
  if (!names) return tl::unexpected(names.error());
  Backup backup;
  backup.store = folder;
  backup.has_manifest = false;
  for (const std::string& name : *names) {
    std::error_code error;
    backup.files.push_back({name, fs::file_size(fs::path(folder) / name, error), 0});
    if (error) return fail("can't read {} in {}: {}", name, folder, error.message());
  }
  return backup;
}

Status copy_file(const fs::path& from, const File& expected, bool has_checksum,
                 const fs::path& to) {
  constexpr std::string_view kAdvice = "the backup is damaged: use another one";
  std::error_code error;
  const uint64_t bytes = fs::file_size(from, error);
  if (error) return fail("can't read {} ({}): {}", from.string(), error.message(), kAdvice);
  if (bytes != expected.bytes) {
    return fail("{} has {} bytes instead of {}: {}", from.string(), bytes, expected.bytes, kAdvice);
  }
  fs::copy_file(from, to, error);
  if (error) return fail("can't copy {} to {}: {}", from.string(), to.string(), error.message());
  // Check the copy, not the original, because either may be damaged.
  const Result<File> copied = examine(to);
  if (!copied) return tl::unexpected(copied.error());
  const bool same = copied->checksum == expected.checksum || !has_checksum;
  if (!same || copied->bytes != expected.bytes) {
    return fail("the content of {} is not what was backed up (its checksum differs): {}",
                from.string(), kAdvice);
  }
  return storage::sync_path(to);
}

Status write_files(storage::Store& store, const BackupOrder& order, const std::string& cluster,
                   UnixMillis now, const BackupWatch& watch) {
  const std::string files = fs::path(order.folder) / kStore;
  auto source = store.open_backup();
  if (!source) return tl::unexpected(source.error());
  const storage::AppliedState state = (*source)->applied_state();
  // The store may have been replaced since its checkpoint was taken.
  if (state.applied.index < order.at_least) {
    return fail("the checkpoint ends at index {}, but {} is needed: try again", state.applied.index,
                order.at_least);
  }
  auto copied = storage::copy_backup(**source, files, watch.may_go_on);
  if (!copied) return tl::unexpected(copied.error());
  source->reset();
  const auto may_read = [&watch](uint64_t) {
    watch.scrubs_a_page();
    return true;
  };
  const storage::ScrubResult scrubbed = storage::scrub_folder(files, {.may_read = may_read});
  if (scrubbed.verdict == storage::ScrubResult::Verdict::kDamaged) watch.copy_is_damaged();
  if (scrubbed.verdict != storage::ScrubResult::Verdict::kIntact) {
    return fail("the backup could not be verified, and was removed: {}. Ask another node",
                scrubbed.reason);
  }
  Backup backup{cluster, now, state.applied, state.revision, state.key_count, std::move(*copied),
                files};
  backup.stale = order.stale;
  return write_manifest(order.folder, backup);
}

// Returns whether `folder` is inside a node's data folder. A backup there would be lost with the
// data, or keep that node from starting.
bool is_among_files_of_node(const std::string& folder) {
  std::error_code error;
  fs::path at = fs::weakly_canonical(fs::absolute(folder, error), error);
  for (; !error && at.has_relative_path(); at = at.parent_path()) {
    const auto has = [&](std::string_view name) {
      std::error_code unreadable;
      return fs::exists(at.parent_path() / name, unreadable);
    };
    if (has("identity") && has("store") && has("wal")) return true;
  }
  return false;
}

}  // namespace

bool is_safe_file_name(std::string_view name) {
  return !name.empty() && name.size() <= NAME_MAX && !name.starts_with('.') &&
         std::ranges::all_of(name, [](char c) { return c == '.' || is_word_character(c); });
}

std::string manifest_of(const Backup& backup) {
  std::string text =
      fmt::format("format {}\ncluster {}\ntaken_ms {}\nterm {}\nindex {}\nrevision {}\nkeys {}\n",
                  kFormat, backup.cluster, backup.taken_ms, backup.last.term, backup.last.index,
                  backup.revision, backup.keys);
  if (backup.stale) text += fmt::format("stale {}\n", *backup.stale ? "yes" : "no");
  for (const File& file : backup.files) {
    text += fmt::format("file {:08x} {} {}\n", file.checksum, file.bytes, file.name);
  }
  return with_checksum(std::move(text));
}

Result<Backup> parse_manifest(std::string_view text, const std::string& name) {
  const NamedValues shown = named_values(text);
  const auto format = shown.find("format");
  if (format != shown.end() && format->second != kFormat) {
    return fail("{} has format '{}', this kvorum reads {}: use the version that took the backup",
                name, format->second, kFormat);
  }
  const std::optional<std::string_view> lines = without_checksum(text);
  std::optional<Backup> backup = lines ? parse_manifest_lines(*lines) : std::nullopt;
  if (!backup) return fail("{} is damaged: use another backup", name);
  return std::move(*backup);
}

Result<std::string> place_of_backup(const std::string& root, std::string_view name, bool anywhere) {
  const std::string given = storage::without_trailing_slash(std::string(name));
  const bool valid = !name.empty() && name.find('\0') == std::string_view::npos;
  const fs::path path = (fs::path(root) / given).lexically_normal();
  if (valid && path.parent_path() == root && path.has_filename()) return path.string();
  if (!valid || !anywhere) {
    return fail("backups are folders in {} (node.backup_dir): give the name of a new one", root);
  }
  std::error_code error;
  const fs::path elsewhere = fs::absolute(given, error);
  if (error) return fail("can't find {} ({}): give an absolute path", given, error.message());
  return elsewhere.string();
}

Status write_backup(storage::Store& store, const BackupOrder& order, const std::string& cluster,
                    UnixMillis now, const BackupWatch& watch) {
  const std::string& folder = order.folder;
  if (is_among_files_of_node(folder)) {
    return fail("{} is inside the data of a node: choose another folder for the backup", folder);
  }
  for (const std::string& place : {storage::parent_folder(folder), folder}) {
    if (Status made = storage::make_folder(place); !made) return made;
  }
  const Result<std::vector<std::string>> present = storage::names_in(folder);
  if (!present) return tl::unexpected(present.error());
  if (!present->empty()) {
    return fail("the folder {} is not empty: choose another one for the backup", folder);
  }
  Status written = write_files(store, order, cluster, now, watch);
  if (written) written = storage::sync_path(storage::parent_folder(folder));
  std::error_code ignored;
  if (!written) fs::remove_all(fs::path(folder) / kStore, ignored);
  return written;
}

Status write_manifest(const std::string& folder, const Backup& backup) {
  return replace_file(fs::path(folder) / kManifest, manifest_of(backup));
}

Result<Backup> read_backup(const std::string& folder) {
  const std::string path = fs::path(folder) / kManifest;
  std::error_code error;
  if (!fs::exists(folder, error)) {
    if (error) return fail("can't read {}: {}", folder, error.message());
    return fail("there is no backup: the folder {} does not exist", folder);
  }
  const bool has_manifest = fs::is_regular_file(path, error);
  std::ifstream input;
  if (has_manifest) input.open(path, std::ios::binary);
  // This error says nothing about the backup, which may be complete and belong to another user.
  if (has_manifest && !input) return fail("can't read {}: {}", path, std::strerror(errno));
  if (!has_manifest && fs::exists(fs::path(folder) / storage::kBackupRecord, error)) {
    return read_old_backup(folder);
  }
  if (error) return fail("can't read {}: {}", folder, error.message());
  if (!has_manifest) {
    return fail(
        "the backup in {} is incomplete: it has no file '{}', which is written last. Use another "
        "backup",
        folder, kManifest);
  }
  const std::string text{std::istreambuf_iterator<char>(input), {}};
  Result<Backup> backup = parse_manifest(text, path);
  if (backup) backup->store = fs::path(folder) / kStore;
  return backup;
}

Status copy_backup_files(const Backup& backup, const std::string& to) {
  if (Status made = storage::make_folder(to); !made) return made;
  for (const File& file : backup.files) {
    const fs::path from = fs::path(backup.store) / file.name;
    Status copied = copy_file(from, file, backup.has_manifest, fs::path(to) / file.name);
    if (!copied) return copied;
  }
  return storage::sync_path(to);
}

}  // namespace kvorum::replica
