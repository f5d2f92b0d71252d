// The source for a running Redis or Valkey server (redis://, rediss://). Main thread only.
#pragma once

#include <memory>

#include "cli/import/source.h"

namespace kvorum::import {

struct RedisOptions {
  bool scan = false;
  bool source_lost = false;
  bool source_detached = false;
  std::string spool_dir = "/var/tmp";
};

bool is_redis_url(std::string_view location);
Result<std::unique_ptr<Source>> open_redis_source(const SourceOptions& options,
                                                  const RedisOptions& redis_options);

}  // namespace kvorum::import
