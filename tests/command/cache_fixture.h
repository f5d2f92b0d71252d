// Batches with the commands that concern caches.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "command/batch.h"
#include "command/shared/cache_reports.h"

namespace kvorum::command::testing {

inline std::string batch_with(const std::vector<std::string>& words) {
  BatchBuilder batch;
  batch.add(std::vector<std::string_view>(words.begin(), words.end()));
  return batch.take();
}

// As CONFIG SET cache.databases logs it. The registry has the prefix "services/".
inline std::string batch_setting_caches(std::vector<DatabaseLimit> databases) {
  const CacheReport report{.start = {{}, false, {"services/"}},
                           .wanted = {.databases = std::move(databases)}};
  return batch_with({"cacheoptions", report.encode()});
}

}  // namespace kvorum::command::testing
