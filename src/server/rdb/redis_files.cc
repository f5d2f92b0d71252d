#include "server/rdb/redis_files.h"

#include <unistd.h>

#include <algorithm>

#include "base/logger.h"
#include "config/redis_persistence.h"
#include "net/temporary_file.h"
#include "server/rdb/redis_folder_files.h"

namespace kvorum::server {

using config::dump_path;
using config::manifest_path;

Result<std::optional<RedisFiles>> RedisFiles::examine(const Config& config, Start start) {
  RedisFiles files(config.redis, config.node.data_dir);
  Config::Redis& options = files.options_;
  const std::optional<RedisFilesRecord> record =
      start == Start::kRestarts ? RedisFilesRecord::read(files.data_dir_) : std::nullopt;
  files.record_ = record.value_or(RedisFilesRecord());
  const bool has_dir = !options.dir.empty();
  if (!has_dir) {
    // CONFIG GET names this place for the dump, so a file there must not be outdated either.
    options.dir = files.data_dir_;
    options.appendonly = false;
    if (start == Start::kRestarts && !files.present().empty()) {
      return files.check_known(false, false).map([&files] { return std::optional(files); });
    }
    return files.check_none_abandoned().map([] { return std::optional<RedisFiles>(); });
  }
  files.loads_ = start == Start::kLoads;
  if (!files.loads_) {
    const bool may_load = options.dir != files.data_dir_ && !wants_members(config);
    return files.check_known(start == Start::kRestarts && !record, may_load).map([&files] {
      return std::optional(files);
    });
  }
  if (Status s = files.check_loadable(); !s) return tl::unexpected(s.error());
  // The load itself reports a file that it cannot read.
  for (const std::filesystem::path& file : files.present()) {
    if (const auto found = fingerprint_of(file)) files.record_.known[*found] = Origin::kFound;
  }
  files.may_have_old_dump_ = options.appendonly && !files.record_.known.empty();
  return files;
}

// Redis does not look at an append-only file while that option is off.
RedisFiles::Paths RedisFiles::present() const {
  Paths files = options_.appendonly ? find_aof_files(options_) : Paths();
  if (config::may_exist(dump_path(options_))) files.push_back(dump_path(options_));
  return files;
}

// Redis would start empty in these cases, and then overwrite the dump.
Status RedisFiles::check_loadable() const {
  if (!config::file_that_redis_loads(options_).empty() || !options_.appendonly) return ok();
  if (config::may_exist(dump_path(options_))) {
    return fail(
        "{0} is not loaded with `appendonly yes`, and there is no append-only file. To load the "
        "dump, start once with --appendonly no. To start empty, move {0} away",
        dump_path(options_).string());
  }
  const std::filesystem::path single = std::filesystem::path(options_.dir) / options_.aof_file;
  for (const std::filesystem::path& file : {manifest_path(options_), single}) {
    if (!config::may_exist(aside_path(options_, file))) continue;
    return fail(
        "the data folder {0} is new, but an earlier node has loaded {1}. To get that node's data, "
        "put its data folder back. To load the append-only file again, give it its old name. To "
        "start empty, move it away",
        data_dir_, aside_path(options_, file).string());
  }
  return ok();
}

// A backup job would go on copying the file. A copy of the data folder is not responsible for it.
Status RedisFiles::check_none_abandoned() const {
  if (record_.folder != folder_stamp(data_dir_)) return ok();
  for (const std::filesystem::path file : {record_.dump, record_.manifest}) {
    if (!config::may_exist(file)) continue;
    return fail(
        "this node has kept {0} current, and needs Redis' option `dir` to go on. Add --dir {1}. If "
        "no backup job needs that file any more, move it away instead",
        file.string(), std::filesystem::path(record_.dump).parent_path().string());
  }
  return ok();
}

// `goes_by_time`: without a record, the files from before the node's creation count as known.
// `may_load`: a new data folder would load the files.
Status RedisFiles::check_known(bool goes_by_time, bool may_load) {
  may_have_old_dump_ = !record_.placed.empty();
  std::error_code error;
  const auto created = std::filesystem::last_write_time(data_dir_ + "/identity", error);
  std::vector<std::string> foreign;
  for (const std::filesystem::path& file : present()) {
    const bool is_dump = file == dump_path(options_);
    if (goes_by_time && std::filesystem::last_write_time(file, error) <= created) {
      has_unrecorded_dump_ |= is_dump;
      continue;
    }
    const Result<std::string> fingerprint = fingerprint_of(file);
    if (!fingerprint) return tl::unexpected(fingerprint.error());
    if (!record_.known.contains(*fingerprint) || (is_dump && was_put_in_place())) {
      foreign.push_back(file);
    }
  }
  if (foreign.empty()) return ok();
  std::string load = "do the same, start the node, and run 'kvorum import' with --replace";
  if (may_load) load = fmt::format("move {} away", data_dir_);
  if (may_load && options_.appendonly && foreign.front() == dump_path(options_)) {
    load = fmt::format("move {} and {} away, and start once with --appendonly no", data_dir_,
                       manifest_path(options_).parent_path().string());
  }
  return fail(
      "this node has neither loaded nor written {0}, which may hold other data than the {3}. To "
      "keep the {3}'s data, move {1} away. To serve the data of {1} instead, {2}",
      fmt::join(foreign, ", "), foreign.size() == 1 ? "that file" : "those files", load,
      may_load ? "node" : "cluster");
}

// That is how a backup is restored in Redis, and the backup may be the very dump that was there.
// If the data folder was copied too, the dump's stamp says nothing.
bool RedisFiles::was_put_in_place() const {
  return !record_.placed.empty() && record_.folder == folder_stamp(data_dir_) &&
         record_.placed != file_stamp(dump_path(options_));
}

Status RedisFiles::check_unused() const {
  for (const std::filesystem::path& file : find_aof_files(options_)) {
    if (!is_being_written(file)) continue;
    return fail("another process is writing to {}: stop Redis first, or use a copy of its folder",
                file.string());
  }
  return ok();
}

// The record comes before the load, because a crash may follow the load at once.
Status RedisFiles::begin() {
  return loads_ ? record_.write(data_dir_) : take_over();
}

Status RedisFiles::end_load(uint64_t revision) {
  if (!options_.appendonly) record_.revision = revision;
  return take_over();
}

Status RedisFiles::take_over() {
  std::error_code error;
  std::filesystem::remove(temporary_path(), error);
  const std::filesystem::path dump = dump_path(options_);
  if (!config::may_exist(dump)) record_.revision.reset();
  if (has_unrecorded_dump_) {
    // In a folder that the node may not change, each dump fails, which is noticed.
    if (const Result<std::filesystem::path> aside = move_aside(options_, {dump})) {
      log_warning("this node has no record of {}, so it has moved that file to {}", dump.string(),
                  aside->string());
    } else if (const Result<std::string> fingerprint = fingerprint_of(dump)) {
      record_.known[*fingerprint] = Origin::kFound;
    }
  }
  if (Status s = options_.appendonly || has_own_aof() ? retire_aof() : ok(); !s) {
    return fail(
        "{}. kvorum does not append to that file, so a backup of it would be outdated. The node "
        "has its data: move the file away yourself, or start with --appendonly no",
        s.error().message);
  }
  // A node must start on a full disk.
  if (Status s = settle_record(); !s) log_warning("{}", s.error().message);
  return ok();
}

bool RedisFiles::is_own(const std::filesystem::path& file) const {
  const auto found = record_.known.find(fingerprint_of(file).value_or(""));
  return found != record_.known.end() && found->second == Origin::kOwn;
}

bool RedisFiles::has_own_dump() const {
  return is_own(dump_path(options_));
}

// If Redis has added a part, the node's own parts belong with the addition.
bool RedisFiles::has_own_aof() const {
  const Paths files = find_aof_files(options_);
  return !files.empty() &&
         std::ranges::all_of(files, [this](const auto& file) { return is_own(file); });
}

std::filesystem::path RedisFiles::temporary_path() const {
  return dump_path(options_).string() + ".unfinished";
}

Status RedisFiles::publish_dump(uint64_t revision) {
  record_.placed.clear();
  if (Status s = publish(dump_path(options_)); !s) return s;
  record_.revision = revision;
  return settle_record();
}

// Without a manifest there is no append-only file, so the manifest comes last.
Status RedisFiles::publish_aof() {
  Status status = check_unused();
  if (status) status = retire_aof();
  if (status) status = publish(aof_base_path(options_));
  if (!status) return status;
  const auto file = net::TemporaryFile::create_like(temporary_path(), aof_base_path(options_));
  status = file ? file->write(0, aof_manifest_text(options_)) : tl::unexpected(file.error());
  if (status) status = file->sync();
  if (!status) return fail("can't write {}: {}", temporary_path().string(), status.error().message);
  status = publish(manifest_path(options_));
  return status ? settle_record() : status;
}

Status RedisFiles::remove_own_aof() {
  return has_own_aof() ? retire_aof() : ok();
}

Status RedisFiles::retire_aof() {
  const Paths files = find_aof_files(options_);
  if (files.empty()) return ok();
  if (has_own_aof()) {
    for (const std::filesystem::path& file : files) {
      std::error_code error;
      std::filesystem::remove(file, error);
      if (error) return fail("can't remove {}: {}", file.string(), error.message());
    }
  } else {
    const Result<std::filesystem::path> aside = move_aside(options_, files);
    if (!aside) return tl::unexpected(aside.error());
    log_info("kvorum does not append to {}, so it is now {}", files[0].string(), aside->string());
  }
  // The copy of an empty folder would pass for a backup. It stays if it has other files.
  ::rmdir(manifest_path(options_).parent_path().c_str());
  return ok();
}

Status RedisFiles::note_complete() {
  record_.placed.clear();
  return record_.write(data_dir_);
}

Status RedisFiles::publish(const std::filesystem::path& file) {
  const Result<std::string> fingerprint = fingerprint_of(temporary_path());
  if (!fingerprint) return tl::unexpected(fingerprint.error());
  const bool is_new = record_.known.insert_or_assign(*fingerprint, Origin::kOwn).second;
  Status status = record_.write(data_dir_);
  if (status) status = move_file(temporary_path(), file);
  // Otherwise the record would grow with each attempt.
  if (!status && is_new && config::may_exist(temporary_path())) record_.known.erase(*fingerprint);
  return status;
}

Status RedisFiles::settle_record() {
  Paths files = find_aof_files(options_);
  if (config::may_exist(dump_path(options_))) files.push_back(dump_path(options_));
  std::vector<std::string> fingerprints;
  for (const std::filesystem::path& file : files) {
    if (auto fingerprint = fingerprint_of(file)) fingerprints.push_back(*std::move(fingerprint));
  }
  // A file that cannot be read just now is not gone.
  if (fingerprints.size() == files.size()) {
    std::erase_if(record_.known, [&fingerprints](const auto& each) {
      return std::ranges::count(fingerprints, each.first) == 0;
    });
  }
  record_.folder = folder_stamp(data_dir_);
  record_.placed = file_stamp(dump_path(options_));
  record_.dump = dump_path(options_);
  record_.manifest = options_.appendonly ? manifest_path(options_) : "";
  return record_.write(data_dir_);
}

}  // namespace kvorum::server
