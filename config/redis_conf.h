// Recognises a redis.conf that was given in place of a YAML file, and translates it for a message.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvorum::config {

// Several lines: the equivalent options, those that kvorum lacks, and how to import the data.
// Secrets are left out. Nothing if `text` is not in the format of redis.conf.
std::optional<std::string> explain_redis_conf(std::string_view text, std::string_view file_name);

}  // namespace kvorum::config
