#include "server/rdb/redis_files_record.h"

#include <utility>

#include "base/checked_lines.h"
#include "base/parse_number.h"
#include "base/replace_file.h"
#include "config/read_file.h"
#include "config/redis_persistence.h"

namespace kvorum::server {
namespace {

constexpr std::pair<const char*, std::string RedisFilesRecord::*> kRecordedTexts[] = {
    {"folder", &RedisFilesRecord::folder},
    {"placed", &RedisFilesRecord::placed},
    {"dump", &RedisFilesRecord::dump},
    {"manifest", &RedisFilesRecord::manifest},
};

std::string redis_record_path(const std::string& data_dir) {
  return data_dir + "/redis-files";
}

}  // namespace

std::optional<RedisFilesRecord> RedisFilesRecord::read(const std::string& data_dir) {
  if (!config::may_exist(redis_record_path(data_dir))) return std::nullopt;
  const std::string text = config::read_file(redis_record_path(data_dir)).value_or("");
  NamedValues values = named_values(without_checksum(text).value_or(""));
  RedisFilesRecord record;
  record.revision = parse_number<uint64_t>(values["revision"]);
  for (const auto& [name, field] : kRecordedTexts) record.*field = values[name];
  for (const auto& [name, value] : values) {
    if (value == "own") record.known[name] = Origin::kOwn;
    if (value == "found") record.known[name] = Origin::kFound;
  }
  return record;
}

Status RedisFilesRecord::write(const std::string& data_dir) const {
  std::string lines;
  for (const auto& [fingerprint, origin] : known) {
    lines += fmt::format("{} {}\n", fingerprint, origin == Origin::kOwn ? "own" : "found");
  }
  if (revision) lines += fmt::format("revision {}\n", *revision);
  for (const auto& [name, field] : kRecordedTexts) {
    if (!(this->*field).empty()) lines += fmt::format("{} {}\n", name, this->*field);
  }
  return replace_file(redis_record_path(data_dir), with_checksum(std::move(lines)));
}

}  // namespace kvorum::server
