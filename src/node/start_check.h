// What --check-config checks beyond the options themselves: the files, folders and addresses that
// a start needs. It changes nothing, and may run beside the node, so ports may be in use.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "config/config.h"
#include "server/rdb/redis_files.h"

namespace kvorum::server {

// One sentence for each reason why the node would not start.
struct StartProblems {
  std::vector<std::string> errors;
  std::vector<std::string> warnings;  // about the data folder
};

// Also a part of every start.
Result<std::optional<RedisFiles>> examine_redis_files(const Config& config);

// Also a part of every start. Lowers the defaults that a small disk has no room for. Fails if the
// data folder is new, and its disk could never take a write.
Status fit_to_disk(Config& config);

StartProblems check_start(const Config& config, bool has_data_dir_flag);

}  // namespace kvorum::server
