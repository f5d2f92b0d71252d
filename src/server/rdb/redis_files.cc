#include "server/rdb/redis_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/logger.h"
#include "base/parse_number.h"
#include "base/replace_file.h"
#include "config/read_file.h"
#include "config/redis_persistence.h"
#include "net/temporary_file.h"
#include "server/rdb/redis_folder_files.h"

namespace kvorum::server {
namespace {

constexpr const char* kOwnFile = "own";
constexpr const char* kFoundFile = "found";

std::string redis_record_path(const std::string& data_dir) {
  return data_dir + "/redis-files";
}

struct stat status_or_zeros(const std::filesystem::path& path) {
  struct stat info {};
  (void)::stat(path.c_str(), &info);
  return info;
}

uint64_t modified_ns(const std::filesystem::path& path) {
  const timespec time = status_or_zeros(path).st_mtim;
  return static_cast<uint64_t>(std::max<int64_t>(time.tv_sec, 0)) * 1'000'000'000 +
         static_cast<uint64_t>(time.tv_nsec);
}

// Names both ways forward. `may_load`: a new data folder would load the files.
Error refusal_of_files(const std::vector<std::filesystem::path>& files,
                       const Config::Redis& options, const std::string& data_dir, bool may_load) {
  const std::vector<std::string> names(files.begin(), files.end());
  std::string load = "do the same, start the node, and run 'kvorum import' with --replace";
  if (may_load) load = fmt::format("move {} away", data_dir);
  if (may_load && options.appendonly && files == std::vector{config::dump_path(options)}) {
    load = fmt::format("move {} and {} away, and start once with --appendonly no", data_dir,
                       config::manifest_path(options).parent_path().string());
  }
  return Error{fmt::format(
      "this node has neither loaded nor written {0}, which may hold other data than the node. To "
      "keep the node's data, move {1} away. To serve the data of {1} instead, {2}",
      fmt::join(names, ", "), names.size() == 1 ? "that file" : "those files", load)};
}

}  // namespace

Result<std::optional<RedisFiles>> RedisFiles::examine(const Config& config, Start start) {
  RedisFiles files(config.redis, config.node.data_dir);
  Config::Redis& options = files.options_;
  const bool has_dir = !options.dir.empty();
  if (!has_dir) {
    // CONFIG GET names this place for the dump, so a file there must not be outdated either.
    options.dir = files.data_dir_;
    options.appendonly = false;
    if (start != Start::kRestarts || files.present().empty()) return std::nullopt;
  }
  files.loads_ = start == Start::kLoads;
  if (files.loads_) {
    if (Status s = files.check_loadable(); !s) return tl::unexpected(s.error());
    // The load itself reports a file that it cannot read.
    for (const std::filesystem::path& file : files.present()) {
      if (const auto fingerprint = fingerprint_of(file)) files.known_[*fingerprint] = kFoundFile;
    }
    return files;
  }
  const bool goes_by_time = start == Start::kRestarts && !files.read_record() && has_dir;
  std::vector<std::filesystem::path> foreign;
  for (const std::filesystem::path& file : files.present()) {
    if (goes_by_time && modified_ns(file) <= modified_ns(files.data_dir_ + "/identity")) {
      files.unrecorded_.push_back(file);
      continue;
    }
    const Result<bool> known = files.is_known(file);
    if (!known) return tl::unexpected(known.error());
    if (!*known) foreign.push_back(file);
  }
  if (foreign.empty()) return files;
  const bool may_load = options.dir != files.data_dir_ && !wants_members(config);
  return tl::unexpected(refusal_of_files(foreign, options, files.data_dir_, may_load));
}

// Redis does not look at an append-only file while that option is off.
std::vector<std::filesystem::path> RedisFiles::present() const {
  std::vector<std::filesystem::path> files;
  if (options_.appendonly) files = find_aof_files(options_);
  if (config::may_exist(config::dump_path(options_))) files.push_back(config::dump_path(options_));
  return files;
}

// Redis would start empty in these cases, and then overwrite the dump.
Status RedisFiles::check_loadable() const {
  if (!config::file_that_redis_loads(options_).empty() || !options_.appendonly) return ok();
  const std::filesystem::path dump = config::dump_path(options_);
  if (config::may_exist(dump)) {
    return fail(
        "{0} is not loaded with `appendonly yes`, and there is no append-only file. To load the "
        "dump, start once with --appendonly no. To start empty, move {0} away",
        dump.string());
  }
  const std::filesystem::path single = std::filesystem::path(options_.dir) / options_.aof_file;
  for (const std::filesystem::path& file : {config::manifest_path(options_), single}) {
    if (!config::may_exist(aside_path(options_, file))) continue;
    return fail(
        "the data folder {0} is new, but an earlier node has loaded {1}. To get that node's data, "
        "put its data folder back. To load the append-only file again, give it its old name. To "
        "start empty, move it away",
        data_dir_, aside_path(options_, file).string());
  }
  return ok();
}

bool RedisFiles::read_record() {
  if (!config::may_exist(redis_record_path(data_dir_))) return false;
  const std::string text = config::read_file(redis_record_path(data_dir_)).value_or("");
  known_ = named_values(without_checksum(text).value_or(""));
  if (auto line = known_.extract("revision")) revision_ = parse_number<uint64_t>(line.mapped());
  if (auto line = known_.extract("placed")) placed_ = line.mapped();
  return true;
}

Result<bool> RedisFiles::is_known(const std::filesystem::path& file) const {
  if (file == config::dump_path(options_) && was_put_in_place()) return false;
  return fingerprint_of(file).map([this](const std::string& it) { return known_.contains(it); });
}

std::string RedisFiles::placement() const {
  if (!config::may_exist(config::dump_path(options_))) return {};
  return fmt::format("{} {}", status_or_zeros(data_dir_).st_ino,
                     modified_ns(config::dump_path(options_)));
}

// That is how a backup is restored in Redis, and the backup may be the very dump that was there.
// If the data folder was copied too, the times say nothing.
bool RedisFiles::was_put_in_place() const {
  const std::string folder = fmt::format("{} ", status_or_zeros(data_dir_).st_ino);
  return placed_.starts_with(folder) && modified_ns(config::dump_path(options_)) >
                                            parse_number<uint64_t>(placed_.substr(folder.size()));
}

Status RedisFiles::take_over(std::optional<uint64_t> loaded_revision) {
  std::error_code error;
  std::filesystem::remove(temporary_path(), error);
  const std::filesystem::path dump = config::dump_path(options_);
  if (loads_) {
    revision_ = options_.appendonly ? std::nullopt : loaded_revision;
    if (Status s = write_record(); !s) return s;
  } else if (!config::may_exist(dump)) {
    revision_.reset();
  }
  if (std::ranges::count(unrecorded_, dump) > 0) {
    // In a folder that the node may not change, each dump fails, which is noticed.
    if (move_aside(options_, dump)) {
      log_warning("{} is older than this node's data, so it is now {}", dump.string(),
                  aside_path(options_, dump).string());
    } else if (const Result<std::string> fingerprint = fingerprint_of(dump)) {
      known_[*fingerprint] = kFoundFile;
    }
  }
  if (Status s = options_.appendonly ? retire_aof() : ok(); !s) {
    return fail(
        "{}. kvorum does not append to that file, so a backup of it would be outdated. The node "
        "has its data: move the file away yourself, or start with --appendonly no",
        s.error().message);
  }
  // A node must start on a full disk.
  if (Status s = settle_record(); !s) log_warning("{}", s.error().message);
  return ok();
}

bool RedisFiles::shares_disk() const {
  return status_or_zeros(options_.dir).st_dev == status_or_zeros(data_dir_).st_dev;
}

std::filesystem::path RedisFiles::temporary_path() const {
  return config::dump_path(options_).string() + ".unfinished";
}

Status RedisFiles::publish_dump(uint64_t revision) {
  placed_.clear();
  if (Status s = publish(config::dump_path(options_)); !s) return s;
  revision_ = revision;
  return settle_record();
}

// Without a manifest there is no append-only file, so the manifest comes last.
Status RedisFiles::publish_aof() {
  Status status = retire_aof();
  if (status) status = publish(aof_base_path(options_));
  if (!status) return status;
  status =
      net::TemporaryFile::create_like(temporary_path(), aof_base_path(options_))
          .and_then([this](const net::TemporaryFile& file) {
            return file.write(0, aof_manifest_text(options_)).and_then([&] { return file.sync(); });
          });
  if (!status) return fail("can't write {}: {}", temporary_path().string(), status.error().message);
  status = publish(config::manifest_path(options_));
  return status ? settle_record() : status;
}

Status RedisFiles::retire_aof() {
  const std::vector<std::filesystem::path> files = find_aof_files(options_);
  if (files.empty()) return ok();
  // Redis may have added to the node's own files, which then belong with the addition.
  const bool is_own = std::ranges::all_of(files, [this](const std::filesystem::path& file) {
    const auto found = known_.find(fingerprint_of(file).value_or(""));
    return found != known_.end() && found->second == kOwnFile;
  });
  std::error_code error;
  for (const std::filesystem::path& file : files) {
    if (Status s = is_own ? ok() : move_aside(options_, file); !s) return s;
    if (is_own) std::filesystem::remove(file, error);
    if (error) return fail("can't remove {}: {}", file.string(), error.message());
  }
  if (!is_own) {
    log_info("kvorum does not append to {}, so it is now {}", files[0].string(),
             aside_path(options_, files[0]).string());
  }
  // The copy of an empty folder would pass for a backup. It stays if it has other files.
  ::rmdir(config::manifest_path(options_).parent_path().c_str());
  return ok();
}

Status RedisFiles::note_complete() {
  placed_.clear();
  return write_record();
}

Status RedisFiles::publish(const std::filesystem::path& file) {
  const Result<std::string> fingerprint = fingerprint_of(temporary_path());
  if (!fingerprint) return tl::unexpected(fingerprint.error());
  const bool is_new = !known_.contains(*fingerprint);
  known_[*fingerprint] = kOwnFile;
  Status status = write_record();
  if (status) status = move_file(temporary_path(), file);
  // Otherwise the record would grow with each attempt.
  if (!status && is_new && config::may_exist(temporary_path())) known_.erase(*fingerprint);
  return status;
}

Status RedisFiles::settle_record() {
  std::vector<std::filesystem::path> files = find_aof_files(options_);
  files.push_back(config::dump_path(options_));
  NamedValues remaining;
  for (const std::filesystem::path& file : files) {
    const auto found = known_.find(fingerprint_of(file).value_or(""));
    if (found != known_.end()) remaining.insert(*found);
  }
  known_ = std::move(remaining);
  placed_ = placement();
  return write_record();
}

Status RedisFiles::write_record() const {
  std::string lines;
  for (const auto& [fingerprint, kind] : known_) lines += fmt::format("{} {}\n", fingerprint, kind);
  if (revision_) lines += fmt::format("revision {}\n", *revision_);
  if (!placed_.empty()) lines += fmt::format("placed {}\n", placed_);
  return replace_file(redis_record_path(data_dir_), with_checksum(std::move(lines)));
}

}  // namespace kvorum::server
