#include "cli/import/redis_folder.h"

#include <utility>

#include "base/logger.h"
#include "cli/import/file/source.h"
#include "cli/import/memory.h"
#include "config/redis_persistence.h"

namespace kvorum::import {

namespace {

// The node is unavailable only while its disk is slow.
constexpr std::chrono::minutes kOwnNodePatience{10};

Result<std::unique_ptr<Source>> open_as_redis_does(const std::string& path,
                                                   const Config::Redis& options,
                                                   Progress& progress) {
  const bool is_single_aof = options.appendonly && !path.ends_with(options.aof_file + ".manifest");
  Result<Files> files =
      is_single_aof ? Files::open_append_only(path) : Files::open(path, options.dir);
  if (!files) return tl::unexpected(files.error());
  if (files->format != Format::kRedis || files->parts.empty())
    return fail("{} has no data of Redis", path);
  FileOptions reading;
  reading.renamed = options.renamed;
  if (options.appendonly && options.loads_truncated) {
    reading.cut_off = [name = files->parts.back().name](uint64_t offset) {
      log_warning("{} is truncated: the incomplete command or transaction at byte {} is left out",
                  name, offset);
    };
  }
  return check_files(std::move(*files), reading, "", progress);
}

Status load_into(Target& target, const std::string& path, const Config::Redis& options,
                 Progress& progress) {
  log_info("loading {}", path);
  const auto source = open_as_redis_does(path, options, progress);
  if (!source) return tl::unexpected(source.error());
  Report report;
  Status status = target.claim({.source = path, .existing = ExistingData::kDelete});
  if (status) status = (*source)->transfer(target, progress, report);
  if (!status) return status;
  if (!report.clean()) {
    return fail(
        "{} cannot be loaded completely ({}). If a key's name is too long, raise "
        "storage.max_key_bytes. To go on without such keys, move the file out of {}, start the "
        "node, and use 'kvorum import'",
        path, report.first_not_copied(), options.dir);
  }
  if (!report.unused_modules().empty()) {
    log_warning("Redis had modules that stored nothing ({}). kvorum lacks their commands",
                fmt::join(report.unused_modules(), ", "));
  }
  return target.release().map([&] { log_info("loaded {}: {}", path, report.summary()); });
}

}  // namespace

Status load_redis_folder(const Config::Redis& options, client::Remote node,
                         std::function<bool(uint64_t percent)> report) {
  const std::string path = config::file_that_redis_loads(options);
  if (path.empty()) {
    // An interrupted load may have left a part of a file that is gone.
    auto reply = node.call({"FLUSHALL"}).and_then([&](const resp::Value&) {
      return node.call({"FUNCTION", "FLUSH"});
    });
    return reply ? ok() : fail("can't empty the node: {}", reply.error().message);
  }
  Target target(std::move(node), 0, kOwnNodePatience);
  Progress progress(std::move(report));
  return within_memory([&] { return load_into(target, path, options, progress); },
                       [&] { return path + " cannot be loaded"; });
}

}  // namespace kvorum::import
